# Runs every check and suite. Nobody has tried this on GitHub's runners yet.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    runs-on: ubuntu-24.04
    container:
      image: python:3.14-bookworm
      # The tests create namespaces, control groups and overlays, and expect PID 1 to reap orphans.
      options: --privileged --cgroupns=host --volume /tmp --init --shm-size=1g
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Debian's Go is too old to build these servers.
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache: false
      - uses: actions-rust-lang/setup-rust-toolchain@v1
        with:
          toolchain: "1.100"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: ~/.cache/service-precheck
          key: servers-${{ hashFiles('tools/servers/**', 'tools/cluster/**') }}
      - run: make --keep-going test-all

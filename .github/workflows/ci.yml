# Runs `.ci/run` for each change. It also tries each supported Python version, macOS and Windows.
# Nobody has tried Docker and the cluster on GitHub's runners yet.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      image: python:3.14-bookworm
      # The tests create namespaces, control groups and overlays, and expect PID 1 to reap orphans.
      options: --privileged --cgroupns=host --volume /tmp --init --shm-size=1g
    # The first run also installs the servers, and builds some of them.
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Debian's Go is too old to build these servers.
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: ~/.cache/service-precheck
          key: servers-${{ hashFiles('tools/servers/**', 'tools/cluster/**') }}
      - run: .ci/run
      - run: .ci/run docker cluster

  pythons:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        python: ["3.14", "3.15"]
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - run: make test

  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        python: ["3.14", "3.15"]
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      # These tests need neither Linux nor other servers.
      - run: make test SUITE=slow ARGS="-m 'not system' $TESTS"
        env:
          TESTS: tests/test_macos.py tests/targets tests/connections tests/engine/test_gate.py tests/net/test_tls.py
      # Try the commands as they are installed.
      - run: .venv/bin/service-precheck localhost -- .venv/bin/precheck demo

  # `make test SUITE=wine` runs the same tests under Wine.
  laptop:
    runs-on: ${{ matrix.system }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest]
        python: ["3.14", "3.15"]
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - uses: ikalnytskyi/action-setup-postgres@v7
        id: postgresql
      - run: python -m pip install --no-deps --require-hashes -r requirements/test.txt
      - run: python -m pip install --no-deps --no-build-isolation .
      - run: python -m pytest tests/laptop
        env:
          TEST_SERVERS: ${{ steps.postgresql.outputs.connection-uri }}

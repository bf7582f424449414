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
      image: debian:12
      # The tests create namespaces, control groups and overlays, and expect PID 1 to reap orphans.
      options: --privileged --cgroupns=host --volume /tmp --init --shm-size=1g
    # The first run also installs the servers, and builds some of them.
    timeout-minutes: 90
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make python3-venv
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Debian's Go is too old to build these servers.
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: ~/.cache/service-precheck
          key: servers-${{ hashFiles('tools/servers/**', 'tools/cluster/**') }}
      - run: .ci/run

  pythons:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.12", "3.13", "3.14", "3.15"]
    steps:
      - uses: actions/checkout@v4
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
        python: ["3.11", "3.14"]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      # These tests need neither Linux nor other servers.
      - run: make test SUITE=slow ARGS="-m 'not system' $TESTS"
        env:
          TESTS: tests/test_macos.py tests/targets tests/engine/test_gate.py tests/net/test_tls.py
      # Try the commands as they are installed.
      - run: .venv/bin/service-precheck localhost -- .venv/bin/precheck demo --duration 4s

  # The tests need Linux or macOS, so this job installs and runs the plugin as a user does.
  windows:
    runs-on: windows-latest
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.14"]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - run: pipx install --python "$pythonLocation/python.exe" '.[cli]'
      - run: kubectl precheck lint examples/kubernetes
      # The runner has kubectl, but no cluster.
      - run: (kubectl precheck why 2>&1 || true) | grep 'kubectl failed'
      - run: (kubectl precheck lint - < tests/stack/stacks/33-two-wait-for-each-other/manifests.yaml || true) | grep 'wait for each other'
      - run: (kubectl precheck localhost 2>&1 || true) | grep 'does not run on Windows'

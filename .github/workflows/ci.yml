# Runs the suites of `.ci/run` side by side on GitHub's own runners. It also tries each supported
# Python version, macOS and Windows.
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
  suite:
    name: ${{ matrix.targets }}
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # The tests create namespaces, control groups and overlays, and expect PID 1 to reap orphans.
      options: --privileged --cgroupns=host --volume /tmp --init --shm-size=1g
    strategy:
      fail-fast: false
      matrix:
        include:
          # A release needs only these two.
          - targets: check test site
          - targets: image-test
          - targets: slow-test lowest-test newest-test
          - targets: system-test
          - targets: services-test
          # Nobody has tried these on GitHub's runners. Remove `untested` when they pass.
          - {targets: docker-test, untested: true}
          - {targets: cluster-test, untested: true}
    continue-on-error: ${{ matrix.untested == true }}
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
          key: servers-${{ matrix.targets }}-${{ hashFiles('tools/servers/**', 'tools/cluster/**') }}
      - run: make ${{ matrix.targets }}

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
      # cassandra-driver has no wheel for Python 3.15, and needs this package to build.
      - run: sudo apt-get update && sudo apt-get install --yes libev-dev
        if: matrix.python == '3.15'
      - run: make check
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
      - run: make macos-test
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
      - run: pipx install --python "$pythonLocation/python.exe" .
      - run: kubectl precheck lint examples/kubernetes
      # The runner has kubectl, but no cluster.
      - run: (kubectl precheck why 2>&1 || true) | grep 'kubectl failed'
      - run: (kubectl precheck lint - < tests/stack/stacks/33-two-wait-for-each-other/manifests.yaml || true) | grep 'wait for each other'
      - run: (kubectl precheck localhost 2>&1 || true) | grep 'does not run on Windows'

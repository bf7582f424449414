# Runs `.ci/run`, which includes every test, `make test` on each supported Python version, `make macos-test` on macOS,
# the kubectl plugin on Windows, and the build of the documentation's site.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  whole:
    # Some tests set resource limits or start Kubernetes. They need control groups of version 1, which
    # GitHub's own runners do not have.
    runs-on: [self-hosted, linux, cgroup-v1]
    # The tests need Debian 12, and privileges to create namespaces and containers.
    container:
      image: debian:12
      options: --privileged
    # The first run also installs all servers and builds some of them.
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
      - uses: actions/cache@v4
        with:
          path: ~/.cache/service-precheck
          key: servers-${{ hashFiles('tools/servers/**', 'tools/cluster/**') }}
          restore-keys: servers-
      - run: .ci/run
      - run: make release-dry-run

  pythons:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.12", "3.13", "3.14", "3.15"]
    env:
      # These tests do not run as root, so some of them are skipped. The job `whole` runs them all.
      CI: "false"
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

  # `whole` also tests the site in a browser.
  site:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - run: make site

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

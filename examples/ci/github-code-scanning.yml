# This job shows the findings of lint in pull requests and in the repository's Security tab.
name: code scanning
on: [push, pull_request]
permissions:
  actions: read
  contents: read
  security-events: write
jobs:
  lint:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: pip install service-precheck
      - run: precheck lint --output sarif deploy > precheck.sarif
      - uses: github/codeql-action/upload-sarif@v4
        if: ${{ !cancelled() }}
        with:
          sarif_file: precheck.sarif

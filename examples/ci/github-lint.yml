# This job fails if a pod in the folder `deploy` can never start. Code scanning shows the findings.
name: manifests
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
      - uses: OWNER/service-precheck@main
        with:
          lint: deploy
          sarif-file: precheck.sarif
      - uses: github/codeql-action/upload-sarif@v4
        if: ${{ !cancelled() }}
        with:
          sarif_file: precheck.sarif

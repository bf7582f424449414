# This job fails if a pod in the folder `deploy` can never start, for example because two workloads
# wait for each other. If the manifests do not set their namespace, add `-n NAMESPACE`.
name: manifests
on: [pull_request]
permissions:
  contents: read
jobs:
  lint:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: pip install service-precheck
      - run: precheck lint deploy

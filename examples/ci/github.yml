on: [push]
jobs:
  test:
    runs-on: ubuntu-latest
    services:
      db:
        image: postgres:17
        env: {POSTGRES_PASSWORD: test}
        ports: ["5432:5432"]
    steps:
      - uses: actions/checkout@v4
      - uses: OWNER/service-precheck@main
        with:
          targets: |
            postgresql://postgres:test@localhost/postgres
          timeout: 2m
      - run: make integration-test

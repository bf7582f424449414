integration:
  image: python:3.15
  services:
    - name: mariadb:11
      alias: db
  variables:
    MARIADB_RANDOM_ROOT_PASSWORD: "1"
  script:
    - pip install git+https://github.com/OWNER/service-precheck
    - precheck --timeout 2m mysql://db -- make integration-test

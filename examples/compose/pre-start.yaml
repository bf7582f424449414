# This needs Compose 5.6 or later. For older versions, use compose.yaml.
services:
  db:
    image: postgres:17
    environment:
      POSTGRES_USER: app
      POSTGRES_DB: shop
      POSTGRES_PASSWORD_FILE: /run/secrets/db
    secrets: [db]
  app:
    image: alpine:3
    command: [sleep, infinity]
    init: true
    environment:
      DB_HOST: db
      DB_PORT: 5432
      DB_NAME: shop
      DB_USER: app
      DB_PASSWORD_FILE: /run/secrets/db
    secrets: [db]
    depends_on: [db]
    pre_start:
      - image: service-precheck
        entrypoint: [/precheck/bin/precheck]
        command: ["--timeout=2m", "auto"]
secrets:
  db:
    # The gate runs as user 65532, which must be able to read this file.
    file: ./db-password

services:
  db:
    image: postgres:17
    environment:
      POSTGRES_USER: app
      POSTGRES_DB: shop
      POSTGRES_PASSWORD_FILE: /run/secrets/db
    secrets: [db]
  ready:
    image: service-precheck
    command:
      - --ready-file=/dev/shm/ready
      - --timeout=2m
      - "auto"
    environment: &settings
      DB_HOST: db
      DB_PORT: 5432
      DB_NAME: shop
      DB_USER: app
      DB_PASSWORD_FILE: /run/secrets/db
    healthcheck:
      test: [CMD, /precheck/bin/precheck, check, "file:///dev/shm/ready"]
      start_period: 1h
      start_interval: 1s
    secrets: [db]
    depends_on:
      db: {condition: service_started, restart: true}
  app:
    image: alpine:3
    command: [sleep, infinity]
    init: true
    environment: *settings
    secrets: [db]
    depends_on:
      ready: {condition: service_healthy}
secrets:
  db:
    # The gate runs as user 65532, which must be able to read this file.
    file: ./db-password

services:
  db:
    image: postgres:17
    environment:
      POSTGRES_USER: app
      POSTGRES_DB: shop
      POSTGRES_PASSWORD_FILE: /run/secrets/db
    secrets: [db]
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1, --username=app, --dbname=shop]
      start_period: 2m
      start_interval: 1s
  app:
    image: alpine:3
    command: [sleep, infinity]
    init: true
    depends_on:
      db: {condition: service_healthy}
secrets:
  db:
    file: ./db-password

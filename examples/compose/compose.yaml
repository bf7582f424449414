# Try it with `docker compose up --build`. Compose starts the app after the gate has exited with status 0.
services:
  db:
    image: mariadb:11
    environment:
      MARIADB_RANDOM_ROOT_PASSWORD: "1"
      MARIADB_DATABASE: shop
      MARIADB_USER: app
      MARIADB_PASSWORD_FILE: /run/secrets/db
    secrets: [db]
  cache:
    image: redis:7
  ready:
    image: service-precheck
    # The folder with the gate's Dockerfile. Remove this line if you have the image.
    build: ../..
    command:
      - --timeout=5m
      - "mysql://app@db/shop#role=primary#password-file=/run/secrets/db"
      - "redis://cache#role=primary"
    secrets: [db]
    # Without this line, `docker compose run app` would not start the database and the cache.
    depends_on: [db, cache]
  app:
    # Your application.
    image: busybox:1.37
    command: [echo, The database and the cache are ready.]
    depends_on:
      ready:
        condition: service_completed_successfully
secrets:
  db:
    # The gate runs as user 65532, which must be able to read this file.
    file: ./db-password

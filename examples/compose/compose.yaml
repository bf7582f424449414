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
    build: ../..
    command:
      - --timeout=5m
      - "mysql://app@db/shop#role=primary#password-file=/run/secrets/db"
      - "redis://cache#role=primary"
    secrets: [db]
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

#!/bin/sh
# Starts PostgreSQL with the variables of its public image, after $DELAY seconds.
set -eu
trap exit INT
sleep "${DELAY:-0}" &
wait
# At a second start, these statements fail and change nothing.
postgres --single -F postgres >/dev/null <<SQL
CREATE USER $POSTGRES_USER SUPERUSER PASSWORD '${POSTGRES_PASSWORD:-$(cat "$POSTGRES_PASSWORD_FILE")}'
CREATE DATABASE $POSTGRES_DB
SQL
exec postgres -F -h '*' -k /tmp

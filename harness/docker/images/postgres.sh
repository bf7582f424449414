#!/bin/sh
# Starts PostgreSQL with the variables of its public image, but not while /late/hold exists.
set -eu
trap exit INT
while [ -e /late/hold ]; do sleep 0.1; done
# At a second start, these statements fail and change nothing.
postgres --single -F postgres >/dev/null <<SQL
CREATE USER $POSTGRES_USER SUPERUSER PASSWORD '${POSTGRES_PASSWORD:-$(cat "$POSTGRES_PASSWORD_FILE")}'
CREATE DATABASE $POSTGRES_DB
SQL
exec postgres -F -h '*' -k /tmp

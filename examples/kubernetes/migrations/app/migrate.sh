# Apply this version's migrations with golang-migrate.
set -e

# After a rollback, the database is newer than these files, and `migrate up` would fail.
# `migrate version` prints "4", "4 (dirty)" or an error.
current=$(migrate -path /app/migrations -database "$DATABASE_URL" version 2>&1 |
    sed -En 's/^([0-9]+)( \(dirty\))?$/\1/p')
newest=$(ls /app/migrations | cut -d _ -f 1 | sort -n | tail -n 1)
if [ "${current:-0}" -gt "$newest" ]; then
    echo "nothing to do: the database is at $current, and this version needs $newest"
    exit 0
fi

exec migrate -path /app/migrations -database "$DATABASE_URL" up

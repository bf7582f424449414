"""Has the database had the migrations that the application needs? For PostgreSQL and MySQL.

`tools` lists the migration tools. `needs` takes the required migrations from a target and from
the application's files. `tables` finds the tool's table, `histories` and `alembic` interpret its
rows, and `check` returns the verdict.
"""

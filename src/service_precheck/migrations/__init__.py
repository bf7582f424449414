"""Has the database had the migrations that the application needs? For PostgreSQL and MySQL.

`tools` lists the migration tools. `needs` takes the required migrations from a target and from
the application's files, which `folders` reads with the help of `listing`, `django` and `alembic`.
`tables` finds the tool's table, `histories` interprets its rows, and `check` returns the verdict.
"""

"""Has the database had the migrations that the application needs? For PostgreSQL and MySQL.

One rule covers most tools: each migration file must have its row in the tool's table.

1. `tools` has one row of data for each tool.
2. At the start, `options` reads a target's options, and `files` reads its folders. Several tools
   name their files alike, so the result in `candidates` covers each tool that fits.
3. In each attempt, `tables` reads the candidates' tables that exist.
4. `histories` interprets the rows, and `check` returns the verdict. Alembic keeps no history, so
   `revisions` does both for it.
"""

"""What the name of a setting means, and which settings belong together.

| module | what it knows |
|---|---|
| `values` | how to find a setting in any spelling |
| `words` | which products and categories the words of a name mean |
| `names` | what the name of a setting says; the stack's commands use it, too |
| `prefixes` | which settings belong to the same connection |
| `placeholders` | which values only refer to a password |
| `tls` | what separate settings such as `DB_SSLMODE` demand |
"""

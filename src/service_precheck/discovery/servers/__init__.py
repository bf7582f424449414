"""Which servers the settings name.

| module | what it knows |
|---|---|
| `addresses` | which hosts a value contains |
| `index` | which kind of server a setting names, and its port |
| `search` | the servers for `auto`, with their evidence, and the skipped settings |
"""

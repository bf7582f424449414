"""Guess an application's servers from its settings, for the target `auto`. This does no I/O.

| module | what it knows |
|---|---|
| `guesses` | `search(settings)`: the connections with their evidence, and the skipped settings |
| `servers` | which kind of server a setting names, and its port |
| `values` | which hosts a value contains |
| `keys` | what the name of a setting says; the stack's commands use it, too |
| `formats` | which settings the text of a configuration file contains |
"""

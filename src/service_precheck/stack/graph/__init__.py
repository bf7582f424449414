"""Show who needs whom in a stack, and in which order it can start.

| module | what it knows |
|---|---|
| `dependencies` | which edges of a client mean the same |
| `namespace` | in which namespace the manifests are meant to run |
| `graph`, `show`, `drawing` | how to print all this as text, as JSON or as a diagram |
"""

"""The stack: workloads that depend on each other.

`inputs` reads objects from files or a cluster, and `model` finds their dependencies. The commands
`lint`, `why` and `graph` all read this model. `shell` is the only reader of shell.
"""

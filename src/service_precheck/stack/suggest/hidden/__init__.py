"""Write targets for the addresses that only the running pod knows.

They are in encrypted or external Secrets, or contain variables of Flux. The gate gets the same
variable. If its value turns out to be unusable, `#on-timeout=start` skips the target at once.

| module | what it knows |
|---|---|
| `suggestions` | which variables get a target, and which only a reason; start here |
| `hosts` | how to check a host without credentials |
| `addresses` | which variables hide the address of a backing service, and of which one |
"""

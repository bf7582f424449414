"""Write the gates that a stack lacks. A gate that can never open is worse than none.

| module | what it decides |
|---|---|
| `plan` | which dependencies get a target, without a deadlock |
| `risks`, `policies` | why a gate might never reach a server |
| `targets`, `variables` | the strongest target that the manifests justify |
| `show` | the gate's container and its patch |
"""

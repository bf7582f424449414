"""Write the gates that a stack lacks. A gate that can never open is worse than none.

| part | what it decides |
|---|---|
| `writing/` | which files `--write` changes |
| `output/` | the gate's container, and the patch that adds it |
| `plan` | which dependencies get a target; start here |
| `hidden/` | the targets for addresses that only the running pod knows |
| `timing`, `migrations` | when a wait begins and ends; which Job migrates its database |
| `risks/`, `deadlocks` | why a gate might never reach a server |
| `delivery` | how a gate reaches a workload, and which gates a run promises |
| `suggestion` | the result for one dependency |
| `resources` | the gate's CPU and memory |
| `checks/` | the strongest target that the manifests justify |
| `security/` | what the application demands before it sends a password |
| `settings/` | which variables and files belong to a connection, and which a gate can share |

A part imports only those below it.
"""

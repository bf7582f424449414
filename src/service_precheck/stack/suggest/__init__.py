"""Write the gates that a stack lacks. We guess, and the user decides in `.precheck.yaml`.

| part | what it decides |
|---|---|
| `writing/` | which files `--write` changes |
| `output/` | the gate's container, and the patch that adds it |
| `plan` | which dependencies get a target; start here |
| `hidden/` | the targets for addresses that only the running pod knows |
| `position`, `migrations` | where a gate runs; which Job migrates its database |
| `risks/`, `deadlocks` | why a gate might never reach a server |
| `delivery` | how a gate reaches a workload, and which gates a run promises |
| `decisions` | what `.precheck.yaml` means for one workload |
| `suggestion` | the result for one dependency |
| `targets/`, `resources` | the text of a target and its variables; the gate's CPU and memory |
| `reasons` | the reasons why a dependency gets no target |

A part imports only those below it.
"""

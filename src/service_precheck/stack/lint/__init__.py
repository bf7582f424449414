"""Find errors about dependencies in manifests.

| module | what it knows |
|---|---|
| `findings`, `rules` | which rules exist, and how to apply them to a stack |
| `gates` | whether a gate has valid arguments, programs and permissions, and what it skipped |
| `connections` | whether each host leads to a Service, a port and a pod |
| `objects`, `replicas` | whether awaited objects and releases exist, and start pods |
| `upgrades` | whether a wait is still safe when a pod is replaced |
| `cycles` | how to explain a deadlock |
| `output` | how to print the findings of all stacks, and what lint has skipped |
"""

"""Find mistakes about dependencies in manifests.

| module | what it knows |
|---|---|
| `findings`, `rules` | which rules exist, and how to apply them to stacks |
| `gates`, `sources` | whether a gate has valid arguments, programs and ConfigMaps |
| `uses`, `hosts`, `services` | whether each host leads to a Service, a port and a pod |
| `objects`, `rights` | whether awaited objects and releases exist, and a gate may read them |
| `cycles` | how to explain a deadlock |
| `show` | how to print the findings as text, JSON or SARIF |
"""

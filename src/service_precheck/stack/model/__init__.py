"""The model of a stack: its objects, and the dependencies between them. It does no I/O.

| module | what it knows |
|---|---|
| `objects` | which workloads, Services and releases a stack has, and which belong together |
| `names` | which objects a host name, a `kube:` target or a selector means |
| `spelling`, `creators` | which object a wrong name means, and who may create a missing one |
| `containers` | which command, variables and files a container gets |
| `gates` | which targets a gate has, and which mistakes |
| `mentions`, `waits` | what the containers of a workload wait for |
| `settings`, `secrets` | which words of a text or a Secret may be addresses |
| `addresses` | which servers the settings of a workload name |
| `evidence`, `edges` | who needs whom, and how we know |
| `servers` | whether an edge leads to a database, a queue, telemetry or another service |
| `orders` | in which order Helm, Argo CD and Flux create workloads |
| `startup` | which pods can start, and which are in a deadlock |
| `graphs` | which vertices of any graph are reachable, or on a common cycle |
| `roles` | which role the gates of a service account need |
"""

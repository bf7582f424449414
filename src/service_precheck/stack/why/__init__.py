"""Find out why the workloads in a cluster are not up.

The search starts at a workload, and follows each wait to the next workload, until it finds
something to fix.

Each folder imports only those below it.

| folder | what it knows |
|---|---|
| `search` | how to get from a question to its causes |
| `workloads` | whether a workload's pods or its controller keep it from being up |
| `waits` | what a container waits for right now, and how to follow each target |
| `clients` | why a container cannot use a host, although its route has no fault |
| `traffic` | why a connection through a Service, an Ingress or a route fails |
| `producers` | why Flux, Helm, Argo CD or an operator has not brought its objects up |
| `pods` | why a pod cannot start, crashes, or is not ready |
| `logs` | which lines of a program's log are worth quoting |
| `fetching` | what we have read so far, and the states of these objects |
| `answer` | the result, and how to show it as text, JSON or a diagram |
"""

"""The model of a stack: its typed objects, and three questions about them. It does no I/O.

| folder | what it knows |
|---|---|
| `start` | in which order pods start, and which are in a deadlock |
| `needs` | `needs(client)`: what a workload uses or waits for, with the evidence |
| `producers` | `producer(reference)`: what produces or applies an object |
| `routing` | `route(client, host, port)`: the backends of a connection, or its fault |
| `containers` | which command, variables and files a container gets, and what a gate reports |
| `names` | which object a name means, or was meant to |
| `objects` | the objects of a stack, and the table of workload kinds |
| `api` | the fields of Kubernetes's API that we read, and their conversion |

A folder imports only those below it.
"""

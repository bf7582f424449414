"""The stack: workloads that wait for each other.

`lint` finds them in files, and `why` in a cluster.

Both use these modules:

| module | what it knows |
|---|---|
| `objects` | which workloads and Services a stack has, and which of them belong together |
| `containers` | which command, variables and files a container gets |
| `shell` | which commands a script runs, and what they wait for |
| `mentions` | which hosts and objects a command or a variable names |
| `waits` | what the containers of a workload wait for |
| `names` | which Service or pod a host name means |
| `diagram` | how to draw who waits for whom |
"""

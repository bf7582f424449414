"""What does a workload use or wait for? Start with `edges.needs`.

| module | what it knows |
|---|---|
| `edges`, `evidence` | who needs whom, and how we know |
| `waits`, `mentions` | what the containers of a workload wait for |
| `addresses` | which servers the settings of a workload name, and which it drops |
| `servers` | whether an edge leads to a database, a queue, telemetry or another service |
| `migrations` | which Job migrates the database that a gate waits for |
| `intent` | which workload a Service without pods is meant for |
| `roles` | which role the gates of a service account need |
"""

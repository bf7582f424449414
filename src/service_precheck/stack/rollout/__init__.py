"""Follow a release until it is up, or until a cause has proved that it lasts.

| module | what it knows |
|---|---|
| `follow` | when to look at the cluster, and how the wait ends |
| `decision` | which causes have lasted long enough |
| `evidence` | which causes count |
| `look` | which workloads are down right now, and why |
| `readiness` | when a workload counts as up |
| `changes` | what has changed since the last look |
| `release` | which workloads belong to the release |
| `show` | how to show the progress and the result |

`why` supplies the causes, each with its `Outlook`.
"""

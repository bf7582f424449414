"""Run `helm upgrade` or `helm install`, and ask Helm what the release is.

| module | what it knows |
|---|---|
| `deployer` | which revision is ours, and how far Helm has come |
| `aftermath` | which version runs after a failure |
| `process` | how to run Helm so that it always finishes its work |
| `queries` | Helm's history and manifests |
| `command` | the release and the cluster that Helm's arguments name |

Helm's arguments and the release's Secrets never reach the output.
"""

"""Follow a release until it is up, or until a cause has proved that it lasts.

    sources  ->  release  ->  look  ->  evidence  ->  decision

| module | what it knows |
|---|---|
| `output/` | how to show the progress and the result |
| `follow` | when to look at the cluster, and how the wait ends |
| `decision` | which causes have lasted long enough |
| `evidence` | which causes count |
| `looker`, `look` | which objects are down right now, and why |
| `versions` | whether the cluster has the release's version of an object |
| `states/` | when an object of each kind counts as up |
| `changes`, `keeper`, `undone` | what has changed since the last look, or has been deleted |
| `sources/` | how names, labels, files, Helm, Flux and Argo CD describe a release |
| `release`, `followed`, `holds` | the objects of a release, and how far its deployer has come |

`why` supplies the causes, each with its `Outlook`.
"""

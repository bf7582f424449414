"""Follow one commit through Flux or Argo CD to the objects that it deploys.

    commit + the tool's objects  ->  trace  ->  release

Until a tool has applied the commit, its objects and its errors belong to an earlier one. So a trace
has only the members that the commit has reached, and a hold for each part that it has not.

| module | what it knows |
|---|---|
| `deployer` | which tool to ask |
| `flux/`, `argo_cd` | how far the commit has come, according to the tool's statuses |
| `trace`, `objects` | how to collect the findings, and how to read the cluster |
| `errors` | which errors no retry can cure |
| `commit`, `git` | whether another commit contains ours |
"""

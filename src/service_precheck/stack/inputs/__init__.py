"""Read the objects of a stack from files or from a cluster.

| module | what it knows |
|---|---|
| `settings` | the user's decisions in `.precheck.yaml` |
| `repository`, `environments` | which files and folders form a stack |
| `roots`, `follow` | where Flux and Argo CD start, and how one GitOps object leads to the next |
| `usage` | which files nothing applies |
| `flux` | what Flux applies for a Kustomization or a HelmRelease |
| `argo_cd` | what Argo CD applies for an Application or an ApplicationSet |
| `kustomize` | what a kustomize folder refers to, and how to render it safely |
| `helm` | where a chart is, and how to render it safely |
| `renderer`, `once` | how to run these programs in parallel, and once for each input |
| `manifests`, `documents` | which documents a file contains |
| `editing`, `reader` | how to edit a file, and to read the result before it is written |
| `boundary` | which files a run may use; no other module touches the file system |
| `skipped_inputs`, `schema_errors` | what could not be read, and which fields have the wrong type |
| `kubectl` | which objects a cluster has, and how to ask it |
"""

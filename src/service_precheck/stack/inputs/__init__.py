"""Read the objects of a stack from plain YAML or from a cluster. Users render their own charts.

| module | what it knows |
|---|---|
| `manifests` | `read_stacks(paths)`: the stacks in files, folders and standard input |
| `environments` | which files form one stack |
| `files`, `documents` | which files a folder has, and which documents a file contains |
| `helm` | which template a rendered document comes from |
| `skipped_inputs`, `schema_errors` | what could not be read, and which fields have the wrong type |
| `cluster` | `read_cluster(api)`: the stack in a cluster |
| `api`, `api_kinds`, `requests` | how to get lists, logs and changes from an API server |
| `whole_cluster` | how to answer for many namespaces with few requests |
| `kubectl` | how to reach that server with the user's credentials |
"""

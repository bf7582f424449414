"""A small client for the Kubernetes API. It does not know about targets.

    with locate(attempt) as access, Client(access, attempt) as client:
        kind = kind_of("deployment", client)
        client.list(Query(kind, "shop"), print)

`locate` finds the API server as kubectl does, `kind_lookup` finds kinds that do not come with
Kubernetes, and `rules` judges whether an object is ready.
"""

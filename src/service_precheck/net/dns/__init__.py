"""A DNS client that resolves names exactly as the pod's own C library would.

We do not use glibc's own look-up: it cannot be cancelled, reports four different problems as one,
and sends twice as many queries. The modules, from the bottom up:

- `message`: the wire format
- `config`: `/etc/resolv.conf` and `/etc/hosts`
- `plan`: the names to try for a target, and how often
- `exchange`: one query to the servers
- `denials`: when a cached "no such name" expires
- `public_names`: whether an answer from outside the cluster counts
- `resolver`: all of these together
"""

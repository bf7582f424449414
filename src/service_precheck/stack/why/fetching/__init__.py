"""Request the objects and logs of a cluster, and read their states. Start with `cluster`."""

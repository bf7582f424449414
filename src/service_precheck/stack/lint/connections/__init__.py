"""Judge and describe what `route` returns for each host. Start with `check`."""

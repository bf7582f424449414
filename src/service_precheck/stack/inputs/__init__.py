"""Read the objects of a stack from files or from a cluster."""

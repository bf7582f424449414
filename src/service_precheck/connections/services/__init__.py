"""The parameters of each service. Its function `read` turns `Parts` into a `Connection`."""

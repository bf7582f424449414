"""Our own syntax: groups, options and variables. It is read before any variable is."""

"""Show who needs whom in a stack, and in which order it can start."""

"""Find errors in the container of a gate."""

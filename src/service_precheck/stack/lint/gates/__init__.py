"""Find mistakes in the container of a gate."""

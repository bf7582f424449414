"""The result of a search, and its output formats."""

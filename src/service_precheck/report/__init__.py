"""Plain lines, JSON events and the live table."""

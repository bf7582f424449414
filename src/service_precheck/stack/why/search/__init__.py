"""Get from a question to its causes. Start with `search`."""

"""The parser of targets and groups, and its advice for invalid texts."""

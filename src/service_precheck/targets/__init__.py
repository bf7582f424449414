"""Targets, groups and schemes, and how users write them. Nothing here opens a connection."""

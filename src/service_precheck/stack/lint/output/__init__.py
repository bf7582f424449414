"""Merge the findings of all stacks into a report, and print it as text, JSON or SARIF."""

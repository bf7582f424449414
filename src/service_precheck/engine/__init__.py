"""Decide when to probe each target, and when to open the gate."""

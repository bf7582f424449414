"""What produces or applies an object? `producer` has the facts, and `creators` has guesses.

`servers` finds an operator's server, and `kinds` has what to request from a cluster.
"""

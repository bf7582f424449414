"""What produces or applies an object? `producer` has the facts, and `creators` has guesses."""

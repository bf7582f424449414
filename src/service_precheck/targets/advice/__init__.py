"""What to write instead of an invalid text."""

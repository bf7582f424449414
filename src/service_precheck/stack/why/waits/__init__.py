"""What a gate, a monitor or another program waits for, and what is in its way."""

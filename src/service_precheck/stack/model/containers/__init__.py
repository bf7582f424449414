"""What a container gets when it starts: its command, its variables and its files."""

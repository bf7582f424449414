"""In which order the pods of a stack start, and which never do."""

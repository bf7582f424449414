"""Generate the tables and pictures of the documentation, and build its site."""

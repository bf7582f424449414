"""Show the progress and the result of a wait. All text from the cluster is escaped here."""

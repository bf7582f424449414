"""The fields of manifests that the model reads, with the names and defaults of their APIs."""

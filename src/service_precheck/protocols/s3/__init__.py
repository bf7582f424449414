"""Buckets of Amazon S3 and of compatible object stores, such as MinIO."""

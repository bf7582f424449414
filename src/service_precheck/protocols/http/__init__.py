"""The schemes `http:` and `https:`, which check an endpoint."""

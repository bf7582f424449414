"""Connections, DNS, TLS, HTTP and gRPC."""

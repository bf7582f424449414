"""A DNS client that resolves names exactly as the pod's own C library would.

We do not use glibc's own look-up: it cannot be cancelled, reports four different problems as one,
and sends twice as many queries.
"""

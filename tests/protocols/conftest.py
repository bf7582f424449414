"""Check in all tests of probes that text from outside enters messages only through `printable`."""

from harness.outside import outside

__all__ = ["outside"]

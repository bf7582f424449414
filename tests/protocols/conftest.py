"""Check in all tests of probes that text from outside enters messages only through `printable`."""

from __future__ import annotations

from harness.outside import outside

__all__ = ["outside"]

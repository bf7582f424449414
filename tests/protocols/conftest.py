"""Check in all tests of probes that text from outside enters messages only through `printable`."""

from __future__ import annotations

from tests.helpers.outside import outside

__all__ = ["outside"]

"""Files in memory also work in the image, whose Python lacks `os.memfd_create`."""

import os
import sys

import pytest

from service_precheck.system import memory_files


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has them")
def test_without_pythons_function(monkeypatch):
    """libc creates the file, and a program that we start does not inherit it."""
    monkeypatch.delattr(os, "memfd_create", raising=False)
    with open(memory_files.create("key"), "wb") as file:
        assert os.readlink(f"/proc/self/fd/{file.fileno()}").startswith("/memfd:key")
        assert not os.get_inheritable(file.fileno())

"""Make the fixtures in `scripted` available to all tests of the Kubernetes client.

The fixture `outside` checks that text from outside enters messages only through `printable`.
"""

from harness.outside import outside
from tests.kubernetes.scripted import _fresh, api, config, tls_api

__all__ = ["_fresh", "api", "config", "outside", "tls_api"]

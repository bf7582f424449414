"""Fixtures for the tests of `kube:` targets."""

from tests.kubernetes.scripted import _fresh, api, config, tls_api

__all__ = ["_fresh", "api", "config", "tls_api"]

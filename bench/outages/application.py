"""The shop of the tests, with a page of django-health-check for the same three dependencies."""

from __future__ import annotations

from dataclasses import dataclass
from urllib.request import urlopen

from django.urls import path
from health_check.base import HealthCheck
from health_check.views import HealthCheckView

from tests.monitor.shop.application import API, application, urlpatterns

__all__ = ["application"]


@dataclass
class HealthPage(HealthCheck):  # type: ignore[misc]
    """The check of the HTTP service."""

    def run(self) -> None:
        """Request the same page as our probes do."""
        with urlopen(f"{API}/health", timeout=5) as reply:
            reply.read()


# `Database` uses the application's pool. `Cache` writes a key, so it notices more than `Redis`.
checks = ["health_check.Database", "health_check.Cache", HealthPage]
urlpatterns.append(path("health/", HealthCheckView.as_view(checks=checks)))

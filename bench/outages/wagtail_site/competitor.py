"""The endpoint of django-health-check, for the same four dependencies as our monitor."""

import os
from dataclasses import dataclass
from functools import partial
from urllib.request import urlopen

from health_check.base import HealthCheck
from health_check.views import HealthCheckView
from redis.asyncio import Redis


@dataclass
class Api(HealthCheck):  # type: ignore[misc]
    """The check of the HTTP service."""

    def run(self) -> None:
        """Request the same endpoint as our probes do."""
        with urlopen(f"{os.environ['API_URL']}/health", timeout=5) as reply:
            reply.read()


BROKER = (
    "health_check.contrib.redis.Redis",
    {"client_factory": partial(Redis.from_url, os.environ["BROKER_URL"])},
)
# `Cache` writes a key, so it notices more than `Redis`.
health_check = HealthCheckView.as_view(
    checks=["health_check.Database", "health_check.Cache", BROKER, Api]
)

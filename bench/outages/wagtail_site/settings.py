"""The project's settings for production, the addresses of its servers, and the guide's line."""

import os
import sys

from mysite.settings.production import *  # noqa: F403
from mysite.settings.production import INSTALLED_APPS

ALLOWED_HOSTS = ["127.0.0.1"]
SECRET_KEY = "benchmark"
ROOT_URLCONF = "bench.outages.wagtail_site.faults"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": "127.0.0.1",
        "PORT": os.environ["DATABASE_PORT"],
        "NAME": "postgres",
        "USER": "app",
        "PASSWORD": os.environ["DATABASE_PASSWORD"],
        "OPTIONS": {"pool": True} if "WITH_POOL" in os.environ else {},
    }
}
CACHES = {
    "default": {
        "BACKEND": "django.core.cache.backends.redis.RedisCache",
        "LOCATION": os.environ["CACHE_URL"],
    }
}
CELERY_BROKER_URL = os.environ["BROKER_URL"]
CELERY_IMPORTS = [ROOT_URLCONF]
INSTALLED_APPS += ("health_check",)

if "WITH_PSYCOPG2" in os.environ:
    # Django uses psycopg2 only if it cannot import psycopg.
    sys.modules["psycopg"] = None  # type: ignore[assignment]

if "WITHOUT_MONITOR" not in os.environ:
    INSTALLED_APPS += ("service_precheck.integrations.django",)
    PRECHECK = {"targets": [f"{os.environ['API_URL']}/health#name=api"]}

"""A small Django application that uses PostgreSQL and Redis.

The monitor's benchmark runs it with gunicorn.

The variable `WATCHED_BY` decides who watches the two servers: our monitor, django-health-check, or
nobody.
"""

import os

import redis
import redis.asyncio
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpRequest, HttpResponse
from django.urls import path

WATCHED_BY = os.environ["WATCHED_BY"]
DATABASE, CACHE = os.environ["DATABASE"], os.environ["CACHE"]
HOST, _, PORT = os.environ["POSTGRESQL"].partition(":")
USER, PASSWORD = "app", os.environ["PASSWORD"]


def hello(_: HttpRequest) -> HttpResponse:
    """Use both servers, as every application does."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT 1")
    redis.Redis.from_url(CACHE).ping()
    return HttpResponse("hello")


urlpatterns = [path("", hello)]
settings.configure(
    ALLOWED_HOSTS=["*"],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "HOST": HOST,
            "PORT": PORT,
            "NAME": DATABASE,
            "USER": USER,
            "PASSWORD": PASSWORD,
        }
    },
    INSTALLED_APPS=["health_check"] if WATCHED_BY == "django-health-check" else [],
    ROOT_URLCONF=__name__,
    SECRET_KEY="bench",
)
application = get_wsgi_application()
hello(HttpRequest())
connection.close()

if WATCHED_BY == "django-health-check":
    from health_check.views import HealthCheckView

    client = {"client_factory": lambda: redis.asyncio.Redis.from_url(CACHE)}
    checks = ["health_check.Database", ("health_check.contrib.redis.Redis", client)]
    urlpatterns.append(path("health/", HealthCheckView.as_view(checks=checks)))
elif WATCHED_BY == "service-precheck":
    from service_precheck import Monitor

    health = Monitor(f"postgresql://{USER}:{PASSWORD}@{HOST}:{PORT}/{DATABASE}", CACHE)
    health.serve(int(os.environ["MONITOR_PORT"]))

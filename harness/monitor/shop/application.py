"""A Django application for gunicorn. Each order calls PostgreSQL, Redis and an HTTP service."""

import os
from contextlib import suppress
from urllib.request import urlopen

from django.conf import settings
from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpRequest, HttpResponse
from django.urls import path
from psycopg import Connection, IntegrityError
from psycopg_pool import PoolTimeout

from service_precheck import Monitor

API = os.environ["API"]
POOL = {"min_size": int(os.environ["POOL_SIZE"]), "timeout": 2}

settings.configure(
    ALLOWED_HOSTS=["*"],
    CACHES={
        "default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": os.environ["CACHE"]}
    },
    # libpq reads the address and the credentials from the environment.
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": "postgres",
            "OPTIONS": {"pool": POOL},
        }
    },
    LOGGING_CONFIG=None,
    ROOT_URLCONF=__name__,
    SECRET_KEY="shop",
)
application = get_wsgi_application()
health = Monitor(every=float(os.environ["EVERY"]))
pool = connection.pool
leaked: list[Connection] = []


def order(request: HttpRequest, quantity: int) -> HttpResponse:
    """Take an order. A quantity of 0 is the user's error, which the database refuses."""
    set_leak("leak" in request.GET)
    try:
        with health.track("db", ignore=IntegrityError), pool.connection() as database:
            database.execute("INSERT INTO orders VALUES (%s)", [quantity])
        with health.track("cache"):
            cache.set("last order", quantity)
        with health.track("api"), urlopen(f"{API}/pay", timeout=10) as reply:
            reply.read()
    except IntegrityError:
        return HttpResponse(status=400)
    except Exception:
        return HttpResponse(status=500)
    return HttpResponse()


def set_leak(is_leaking: bool) -> None:
    """Lose one of the pool's connections, as a bug would, or return all lost ones."""
    with suppress(PoolTimeout, IndexError):
        if is_leaking:
            leaked.append(pool.getconn(timeout=0.01))
        while not is_leaking:
            pool.putconn(leaked.pop())


urlpatterns = [path("order/<int:quantity>", order)]
pool.open(wait=True)
health.serve(int(os.environ["PORT"]))
os.write(2, b"a worker is ready\n")

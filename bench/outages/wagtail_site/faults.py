"""Routes and tasks that use the dependencies, or have a bug. They never call the monitor."""

import os
import threading
from urllib.request import urlopen

from django.core.cache import cache
from django.db import connection
from django.http import HttpRequest, HttpResponse
from django.urls import path
from mysite import urls
from wagtail.models import Page

from .celery import app
from .competitor import health_check

leaked: list[object] = []


@app.task
def count_pages() -> None:
    Page.objects.count()


@app.task
def create_report(seconds: int) -> None:
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_sleep(%s)", [seconds])


@app.task
def crash() -> None:
    raise KeyError("a bug")


def order(_: HttpRequest) -> HttpResponse:
    """Use all four dependencies."""
    Page.objects.filter(slug="home").update(draft_title="Home")
    cache.set("last order", 1)
    with urlopen(f"{os.environ['API_URL']}/pay", timeout=10) as reply:
        reply.read()
    count_pages.delay()
    return HttpResponse()


def leak(_: HttpRequest) -> HttpResponse:
    connection.pool.open()
    leaked.append(connection.pool.getconn())
    return HttpResponse()


def hang(_: HttpRequest) -> None:
    threading.Event().wait()


def report(_: HttpRequest) -> HttpResponse:
    create_report.run(8)
    return HttpResponse()


def queue_report(_: HttpRequest) -> HttpResponse:
    create_report.delay(7)
    return HttpResponse()


def queue_crash(_: HttpRequest) -> HttpResponse:
    crash.delay()
    return HttpResponse()


VIEWS = order, leak, hang, report, queue_report, queue_crash
urlpatterns = [
    *(path(view.__name__, view) for view in VIEWS),
    path("health/", health_check),
    *urls.urlpatterns,
]

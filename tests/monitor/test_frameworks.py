"""`Monitor.wrap` and `Monitor.serve` in the applications of real frameworks, and in their tests."""

import os
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from fastapi import FastAPI
from fastapi.middleware.trustedhost import TrustedHostMiddleware
from fastapi.testclient import TestClient
from flask import Flask

from harness.ports import free_port
from harness.process import SOURCE
from service_precheck import Monitor

pytestmark = pytest.mark.slow

DJANGO = Path(__file__).parents[2] / "examples" / "python" / "django"


@pytest.fixture
def health() -> Iterator[Monitor]:
    """Return a monitor with a dependency that is ready."""
    health = Monitor("file:///etc/passwd#name=db")
    yield health
    health.close()


def test_fastapi(health: Monitor) -> None:
    """You can add routes after `wrap`. Earlier middleware does not see the two endpoints."""
    app = FastAPI()
    app.add_middleware(TrustedHostMiddleware, allowed_hosts=["shop.example"])
    assert health.wrap(app) is app
    assert type(app) is FastAPI

    @app.get("/")
    def home() -> str:
        return "hello"

    with TestClient(app, base_url="http://shop.example") as client:
        assert client.get("/").json() == "hello"
        assert client.get("/livez", headers={"host": "10.0.0.7"}).text == "pass\n"
        assert client.get("/", headers={"host": "10.0.0.7"}).status_code == 400


def test_mounted(health: Monitor) -> None:
    """A wrapped application also answers below the path at which another one mounts it."""
    outer = FastAPI()
    outer.mount("/shop", health.wrap(FastAPI()))
    assert TestClient(outer).get("/shop/livez").text == "pass\n"


def test_fastapi_starts_in_each_test(health: Monitor) -> None:
    """Each test of an application may start and stop it. Each time, this calls `serve` again."""
    port = free_port()

    @asynccontextmanager
    async def lifespan(_: FastAPI) -> AsyncIterator[None]:
        health.serve(port)
        yield

    for _ in range(3):
        with TestClient(FastAPI(lifespan=lifespan)):
            assert health["db"] in (True, None)


def test_flask(health: Monitor) -> None:
    """The application stays a Flask object, so its commands and its test client work."""
    app = health.wrap(Flask("shop"))
    assert type(app) is Flask
    app.config["SERVER_NAME"] = "shop.example"
    assert app.test_client().get("/livez", headers={"host": "10.0.0.7"}).text == "pass\n"
    assert app.test_client().get("/other").status_code == 404


@pytest.mark.parametrize("kind", ["wsgi", "asgi"])
def test_django(kind: str) -> None:
    """The endpoints need no entry in ALLOWED_HOSTS, and Django's own endpoints still do."""
    script = f"""
import os
os.environ["DJANGO_SETTINGS_MODULE"] = "shop.settings"
from django.core.{kind} import get_{kind}_application
from service_precheck.integrations.django.monitor import health
app = health.wrap(get_{kind}_application())
""" + (
        """
from wsgiref.util import setup_testing_defaults
def get(path):
    environ = {"PATH_INFO": path, "HTTP_HOST": "10.0.0.7"}
    setup_testing_defaults(environ)
    app(environ, lambda status, headers: print(status[:3]))
get("/livez")
get("/")
"""
        if kind == "wsgi"
        else """
import asyncio
async def get(path):
    async def receive():
        await asyncio.sleep(0.01 if not asked.is_set() else 60)
        asked.set()
        return {"type": "http.request"}
    async def send(message):
        if "status" in message:
            print(message["status"])
    asked = asyncio.Event()
    headers = [(b"host", b"10.0.0.7")]
    await app({"type": "http", "method": "GET", "path": path, "headers": headers}, receive, send)
asyncio.run(get("/livez"))
asyncio.run(get("/"))
"""
    )
    done = subprocess.run(
        [sys.executable, "-c", script],
        cwd=DJANGO,
        env=os.environ | {"PYTHONPATH": str(SOURCE)},
        capture_output=True,
        text=True,
    )
    assert done.stdout.split() == ["200", "400"], done.stderr

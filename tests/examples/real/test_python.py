"""The programs in `examples/python`, under the servers that people use."""

import json

import pytest

from tests.examples.shop import APP, Shop

SERVERS = [
    ("fastapi", "uvicorn main:app --workers 2"),
    ("fastapi", "uvicorn main:app --reload"),
    ("flask", "flask run --debug --port 8000"),
    ("flask", "gunicorn app:app --workers 2"),
    ("flask", "gunicorn app:app --workers 2 --preload"),
    ("flask", "gunicorn app:app --workers 2 --threads 4"),
    ("flask", "gunicorn app:app --workers 2 --worker-class gevent"),
    ("flask", "gunicorn app:app --workers 2 --worker-class gevent --preload"),
    ("django", "gunicorn shop.wsgi --workers 2"),
    ("django", "uvicorn shop.asgi:application --workers 2"),
    ("django", "python manage.py runserver"),
]


@pytest.mark.parametrize(("example", "command"), SERVERS, ids=lambda text: text)
def test_web_applications(shop: Shop, example: str, command: str) -> None:
    """The replica becomes ready, the application uses its cache, and one process per pod probes."""
    with shop.run(example, command) as server:
        shop.wait_for(server, lambda: shop.get("/readyz") == (200, "pass\n"))
        status, text = shop.get("/", APP, host="shop.example")
        assert status == 200, text
        assert json.loads(text)["visits"] > 0
        assert shop.get("/livez") == (200, "pass\n")


def test_the_cache_is_lost(shop: Shop) -> None:
    """The application stays in service, and no longer asks the lost cache."""
    with shop.run("fastapi", "uvicorn main:app") as server:
        shop.wait_for(server, lambda: shop.get("/readyz") == (200, "pass\n"))
        shop.cache.kill()
        try:
            shop.wait_for(server, lambda: shop.get("/", APP) == (200, '{"visits":null}'))
            assert shop.get("/readyz") == (200, "warn\n")
        finally:
            shop.cache.start()
        shop.wait_for(server, lambda: shop.get("/readyz") == (200, "pass\n"))


def test_script(shop: Shop) -> None:
    """The script waits for its queue before it takes jobs. Meanwhile, its endpoints answer."""
    shop.queue.kill()
    with shop.run("script", "python -u worker.py") as server:
        shop.wait_for(server, lambda: shop.get("/readyz") == (503, "fail\n"))
        shop.queue.start()
        shop.wait_for(server, lambda: shop.get("/readyz") == (200, "pass\n"))
        shop.push("jobs", "invoice 7")
        server.wait_output("done: invoice 7")


def test_celery(shop: Shop) -> None:
    """The worker reports its readiness. A program that only sends tasks starts no monitor."""
    send = (
        "from tasks import charge, health; print(charge.delay(7).get(timeout=30), "
        "health.health().dependencies)"
    )
    with shop.run("celery", "celery --app tasks worker --concurrency 2") as server:
        shop.wait_for(server, lambda: shop.get("/readyz") == (200, "pass\n"))
        with shop.run("celery", f"python -c '{send}'") as client:
            assert client.wait().stdout == "charged order 7 ()\n"

"""A Flask application that stays in service without its cache.

gunicorn app:app --bind :8000 --workers 4
"""

from flask import Flask
from redis import Redis

from service_precheck import Monitor

health = Monitor(
    "postgresql://app@db.shop.svc/orders#name=db",
    "redis://cache.shop.svc#name=cache#optional",
)
app = Flask(__name__)
cache = Redis("cache.shop.svc")


@app.get("/")
def home() -> dict[str, int | None]:
    return {"visits": cache.incr("visits") if health["cache"] else None}


app = health.wrap(app, endpoints=False)
health.serve(8081, app="127.0.0.1:8000")

"""A FastAPI application that stays in service without its cache.

uvicorn main:app --host 0.0.0.0 --workers 4
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from fastapi import FastAPI
from redis.asyncio import Redis

from service_precheck import Monitor

health = Monitor(
    "postgresql://app@db.shop.svc/orders#name=db",
    "redis://cache.shop.svc#name=cache#optional",
)
cache = Redis(host="cache.shop.svc")


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    health.serve(8081, app="127.0.0.1:8000")
    yield


app = FastAPI(lifespan=lifespan)
app = health.wrap(app, endpoints=False)


@app.get("/")
async def home() -> dict[str, int | None]:
    return {"visits": await cache.incr("visits") if health["cache"] else None}

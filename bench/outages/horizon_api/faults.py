"""Routes that use the dependencies, or have a bug. They never call the monitor."""

import asyncio
import os
import threading

from fastapi import APIRouter, Request, Response
from httpx import AsyncClient
from redis.asyncio import Redis
from sqlalchemy import text

router = APIRouter()
api = AsyncClient(base_url=os.environ["API_URL"])
redis = Redis.from_url(os.environ["CACHE_URL"], socket_timeout=30)
leaked: list[object] = []


@router.get("/order")
async def order(request: Request) -> None:
    """Use all three dependencies."""
    async with request.app.state.session_factory.begin() as session:
        await session.execute(text("UPDATE namespace SET description = 'ordered'"))
    await redis.set("last order", 1)
    async with asyncio.timeout(3):
        reply = await api.get("/pay")
    reply.raise_for_status()


@router.get("/leak")
async def leak(request: Request) -> None:
    session = request.app.state.session_factory()
    leaked.append(session)
    await session.connection()


@router.get("/hang")
async def hang() -> None:
    """Block the event loop."""
    threading.Event().wait()


@router.get("/poll")
async def poll() -> None:
    """Pass a long poll on to the API, so that both the request and its call are slow."""
    reply = await api.get("/poll", timeout=30)
    reply.raise_for_status()


@router.get("/missing")
async def missing() -> Response:
    reply = await api.get("/missing")
    return Response(status_code=reply.status_code)


@router.get("/pop")
async def pop() -> None:
    await redis.brpop(["empty"], timeout=8)

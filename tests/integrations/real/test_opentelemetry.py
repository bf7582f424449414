"""The span processor with real instrumentations and servers, in both semantic conventions."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, closing, suppress
from pathlib import Path

import httpx
import psycopg
import pytest
import redis.asyncio
from opentelemetry.instrumentation._semconv import _OpenTelemetrySemanticConventionStability
from opentelemetry.instrumentation.httpx import HTTPXClientInstrumentor
from opentelemetry.instrumentation.psycopg import PsycopgInstrumentor
from opentelemetry.instrumentation.redis import RedisInstrumentor
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from psycopg_pool import ConnectionPool, PoolTimeout

from harness.ports import free_port
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from harness.webservers import Nginx
from service_precheck.monitor import folder
from tests.integrations.tracing import INSTANT, Traced
from tests.monitor.running import until

Instrument = Callable[[Traced], Traced]


@pytest.fixture(params=["", "http,database"], ids=["old", "stable"])
def instrument(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Instrument]:
    """Return a function that instruments the three libraries until the test ends."""
    monkeypatch.setenv("OTEL_SEMCONV_STABILITY_OPT_IN", request.param)
    # Otherwise, a process reads the variable only once.
    monkeypatch.setattr(_OpenTelemetrySemanticConventionStability, "_initialized", False)
    exporter = InMemorySpanExporter()

    def install(traced: Traced) -> Traced:
        traced.provider.add_span_processor(SimpleSpanProcessor(exporter))
        for kind in (PsycopgInstrumentor, RedisInstrumentor, HTTPXClientInstrumentor):
            kind().instrument(tracer_provider=traced.provider)
            stack.callback(kind().uninstrument)
        return traced

    with ExitStack() as stack:
        yield install
    for span in exporter.get_finished_spans():
        assert ("server.address" in (span.attributes or {})) == bool(request.param)


@pytest.fixture(scope="module")
def postgresql() -> Iterator[PostgreSQL]:
    with PostgreSQL(hba=["local all all trust", "host all all 127.0.0.1/32 trust"]) as server:
        server.sql("CREATE TABLE orders (id int NOT NULL); CREATE ROLE guest")
        yield server


@pytest.fixture
def dsn(postgresql: PostgreSQL) -> str:
    return f"postgresql://postgres@{postgresql.address}/postgres"


@pytest.fixture
def cache() -> Iterator[Redis]:
    with Redis() as server:
        yield server


@pytest.fixture(scope="module")
def api() -> Iterator[str]:
    locations = (f"location /{status} {{ return {status}; }}" for status in (200, 404, 503))
    with Nginx("\n".join(locations)) as server:
        yield f"http://127.0.0.1:{server.port}"


def async_client(cache: Redis) -> redis.asyncio.Redis:
    return redis.asyncio.Redis(host="127.0.0.1", port=cache.port)


async def cancel(call: Awaitable[object]) -> None:
    """Cancel a call as soon as it waits."""
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0):
            await call


def test_psycopg(instrument: Instrument, dsn: str) -> None:
    """The server's faults are failures, but the caller's faults and cancellation are not."""
    expected = {
        "SELECT 1": "ok",
        "INSERT INTO orders VALUES (NULL)": "ignored",
        "SELECT 1 / 0": "ignored",
        "SELEKT 1": "ignored",
        "SELECT not_migrated FROM orders": "UndefinedColumn",
        "SELECT * FROM not_migrated": "UndefinedTable",
        "SET TRANSACTION READ ONLY; DELETE FROM orders": "ReadOnlySqlTransaction",
        "SET ROLE guest; DELETE FROM orders": "InsufficientPrivilege",
        "SET statement_timeout = 10; SELECT pg_sleep(30)": "QueryCanceled",
        "SELECT pg_terminate_backend(pg_backend_pid())": "AdminShutdown",
    }
    traced = instrument(Traced(f"{dsn}#name=db"))
    with psycopg.connect(dsn, autocommit=True) as connection:
        for statement in expected:
            with suppress(psycopg.Error):
                connection.execute(statement)

    async def repeat() -> None:
        async with await psycopg.AsyncConnection.connect(dsn, autocommit=True) as connection:
            await cancel(connection.execute("SELECT pg_sleep(5)"))
        async with await psycopg.AsyncConnection.connect(dsn, autocommit=True) as connection:
            for statement in expected:
                with suppress(psycopg.Error):
                    await connection.execute(statement)

    asyncio.run(repeat())
    assert traced.results("db") == 2 * list(expected.values())


def test_unix_socket(instrument: Instrument, postgresql: PostgreSQL, dsn: str) -> None:
    """psycopg's directory and port match the path of the socket."""
    traced = instrument(Traced(f"{dsn}#unix-socket={postgresql.path}#name=db"))
    postgresql.sql("SELECT 1")
    assert traced.results("db") == ["ok"]


def test_calls_without_spans(instrument: Instrument, dsn: str) -> None:
    """As documented, psycopg has no spans for connecting, pools, COPY and commits."""
    traced = instrument(Traced(f"{dsn}#name=db"))
    with pytest.raises(psycopg.OperationalError):
        psycopg.connect(dsn, user="nobody")
    with ConnectionPool(dsn, min_size=1, open=True) as pool, pool.connection() as connection:
        with pytest.raises(PoolTimeout):
            pool.getconn(timeout=0.01)
        with connection.cursor().copy("COPY orders FROM STDIN") as copy:
            copy.write_row([1])
        connection.commit()
        connection.execute("SELECT 1")
    assert traced.results("db") == ["ok"]


@pytest.mark.parametrize(
    ("fault", "result"),
    [
        ("PING", "ok"),
        ("LPUSH visits 1", "ignored"),
        ("CONFIG SET maxmemory 1", "OutOfMemoryError"),
        ("CONFIG SET min-replicas-to-write 1", "ResponseError"),
        ("REPLICAOF 127.0.0.1 1", "ReadOnlyError"),
    ],
)
def test_redis(instrument: Instrument, cache: Redis, fault: str, result: str) -> None:
    """A command or a pipeline is one call. An empty pipeline or a cancelled command is none."""
    cache.tell(*fault.split())
    traced = instrument(Traced(f"redis://localhost:{cache.port}#name=cache"))
    with cache.client() as client:
        client.pipeline().execute()
        with suppress(redis.ResponseError):
            client.incr("visits")
        with suppress(redis.ResponseError):
            client.pipeline().incr("visits").incr("visits").execute()

    async def repeat() -> None:
        async with async_client(cache) as client:
            with suppress(redis.ResponseError):
                await client.incr("visits")
            cache.daemon.pause()
            await cancel(client.get("visits"))

    asyncio.run(repeat())
    assert traced.results("cache") == 3 * [result]


def test_hanging_calls(instrument: Instrument, cache: Redis) -> None:
    """A call counts while it hangs, unless it blocks by design."""
    traced = instrument(Traced(f"redis://{cache.place}#name=cache", slow=INSTANT))

    async def call() -> None:
        async with async_client(cache) as client:
            cache.daemon.pause()
            pipeline = client.pipeline()
            pipeline.get("visits")
            pipeline.xread({"events": 0}, block=1)
            calls = asyncio.gather(
                client.get("visits"), client.brpop("jobs", 0.01), pipeline.execute()
            )
            await asyncio.sleep(0)
            assert (traced.hanging("cache"), traced.results("cache")) == (1, [])
            cache.daemon.resume()
            await calls

    asyncio.run(call())
    assert (traced.hanging("cache"), traced.results("cache")) == (0, ["ok"])


def test_httpx(instrument: Instrument, api: str) -> None:
    """A 5xx and a refused connection are failures, but a 4xx and cancellation are not."""
    closed = f"http://127.0.0.1:{free_port()}"
    traced = instrument(Traced(f"any({api}/200, {closed})#name=api"))
    urls = (f"{api}/200", f"{api}/404", f"{api}/503", closed)
    with httpx.Client(trust_env=False) as client:
        for url in urls:
            with suppress(httpx.ConnectError):
                client.get(url)

    async def repeat() -> None:
        async with httpx.AsyncClient(trust_env=False) as client:
            for url in urls:
                with suppress(httpx.ConnectError):
                    await client.get(url)
            await cancel(client.get(api))

    asyncio.run(repeat())
    assert traced.results("api") == 2 * ["ok", "ignored", "HTTP 503", "ConnectError"]


def test_degraded(
    instrument: Instrument, api: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """A running monitor reports failed requests, although the health endpoint is fine."""
    monkeypatch.setattr(folder, "PARENT", tmp_path)
    traced = instrument(Traced(f"{api}/200#name=api"))
    with closing(traced.health) as health, httpx.Client(trust_env=False) as client:
        assert health.wait(30)
        for status in 5 * (200, 503):
            client.get(f"{api}/{status}")
        message = "5 of 10 calls failed with HTTP 503"
        until(lambda: message in health.health().dependencies[0].degradation)

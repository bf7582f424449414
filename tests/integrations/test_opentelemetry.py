"""The span processor, with spans that the tests create. `real/` uses real instrumentations."""

import os
from collections.abc import Mapping

import pytest
from opentelemetry.sdk.trace.sampling import ALWAYS_OFF, AlwaysRecordSampler
from opentelemetry.trace import Span, SpanKind, StatusCode, use_span

from service_precheck.catalogue.services import SERVICES
from tests.integrations.tracing import INSTANT, Traced

Attributes = Mapping[str, str | int]
API = "http://api/health#name=api"
GATEWAY = "http://gw/v1/orders/health http://gw/v1/users/health"


def url(text: str) -> Attributes:
    return {"url.full": text}


def query(host: str, database: str = "", system: str = "postgresql") -> Attributes:
    return {
        "db.system.name": system,
        "server.address": host,
        "db.namespace": database,
        "db.query.text": "SELECT 1",
    }


def start(traced: Traced, attributes: Attributes | None = None, library: str = "driver") -> Span:
    span = traced.provider.get_tracer(library).start_span("call", kind=SpanKind.CLIENT)
    span.set_attributes(attributes or url("http://api/orders"))
    return span


@pytest.mark.parametrize(
    ("targets", "attributes", "expected"),
    [
        ("https://Api/health http://api", url("https://API./orders"), [0]),
        ("127.0.0.1:80 127.0.0.2:80", url("http://localhost"), [0]),
        ("[fd00::1]:80", url("http://[FD00:0::1]/"), [0]),
        ("db.shop.svc:5432 db.test.svc:5432 db:5432", query("db.shop.svc.cluster.local"), [0]),
        ("db.shop.svc:5432", query("db"), []),
        ("db.shop.svc:5432", query("db.shop"), []),
        ("db other", query("db"), [0]),
        ("db db:5432", query("db"), [1]),
        ("not(db:5432)", query("db"), []),
        ("postgresql://app@one,two/orders", query("two", "orders|public"), [0]),
        ("mongodb://one,two", query("two", "orders", "mongodb"), [0]),
        ("postgresql://app@db/a%20b postgresql://app@db/c db:5432", query("db", "a b"), [0]),
        ("postgresql://app@db/orders", query("db", "users"), []),
        ("redis://cache redis://cache?db=1", query("cache", "0", "redis"), [0]),
        ("redis://cache redis://cache?db=1", query("cache", "1", "redis"), [1]),
        ("redis://cache/0 redis://cache/1", query("cache", "", "redis"), [0, 1]),
        ("redis://cache#sentinel=main", query("cache", "", "redis"), []),
        ("postgres://db#unix-socket=/run/pg/", query("/run/pg/.s.PGSQL.5432"), [0]),
        ("postgresql://db:5433#unix-socket=/run/pg", query("/run/pg"), []),
        ("postgresql://db#unix-socket=/run/pg", query("db"), []),
        ("unix:///run/redis file:///run/redis", query("/run/redis", "0", "redis"), [0]),
        (GATEWAY, url("http://gw/v1/users/7"), [1]),
        (GATEWAY, url("http://gw/v1/users-old/7"), []),
        (f"{GATEWAY} gw:80", url("http://gw/v1/other"), [2]),
        ("http://gw/orders/health http://gw/health", url("http://gw/users"), [1]),
        ("http://gw/orders/health gw:80", url("http://gw/users"), [1]),
        ("any(http://api/a,http://api/b)", url("http://api/c"), [0]),
        ("http://api", url("http://api:port/"), []),
    ],
)
def test_matching(targets: str, attributes: Attributes, expected: list[int]) -> None:
    """A span counts once for the dependencies that fit it best, and for no others."""
    traced = Traced(*targets.split())
    start(traced, attributes).end()
    counted = [index for index, name in enumerate(traced.health) for _ in traced.results(name)]
    assert counted == expected


@pytest.mark.parametrize(
    ("system", "port"),
    [(row.name, row.default_port) for row in SERVICES if row.category.is_backing_service],
)
def test_default_ports(system: str, port: int) -> None:
    """A span without a port has the default port of its system in the catalogue."""
    traced = Traced(f"db:{port}#name=db")
    start(traced, query("db", "", system)).end()
    assert traced.results("db") == ["ok"]


@pytest.mark.parametrize(("kind", "result"), [("any", "ok"), ("all", "ignored")])
def test_success_in_a_group(kind: str, result: str) -> None:
    """One member's success proves nothing about a group that also needs another member."""
    traced = Traced(f"{kind}(api:80, other:80)#name=group")
    start(traced).end()
    assert traced.results("group") == [result]


def test_unmatched_addresses() -> None:
    """The list of unmatched addresses is bounded, and contains no credentials, path or query."""
    traced = Traced(API)
    start(traced).end()
    start(traced, url("https://user:secret@other/secret?secret")).end()
    start(traced, query("db", "orders")).end()
    assert traced.processor.unmatched() == ["db:5432/orders", "other:443"]
    for number in range(200):
        start(traced, url(f"http://host{number}")).end()
    assert len(traced.processor.unmatched()) == 100


def test_server_spans() -> None:
    """A request to the application is not a call."""
    traced = Traced(API)
    tracer = traced.provider.get_tracer("server")
    tracer.start_span("GET", kind=SpanKind.SERVER, attributes=url("http://api")).end()
    assert traced.results("api") == []


@pytest.mark.parametrize(
    ("library", "address", "count"),
    [("orm", "http://api", 1), ("orm", "http://other", 1), ("driver", "http://api", 2)],
)
def test_nested_spans(library: str, address: str, count: int) -> None:
    """Two libraries' spans for one call count once. Overlapping calls of one library all count."""
    traced = Traced(API, "http://other", slow=INSTANT)
    outer, inner = start(traced, library=library), start(traced, url(address))
    assert traced.hanging("api") == count
    inner.end()
    outer.end()
    assert (traced.hanging("api"), len(traced.results("api"))) == (0, count)


@pytest.mark.parametrize("has_inner_failure", [False, True])
def test_inner_success(has_inner_failure: bool) -> None:
    """The driver's BEGIN hides neither that the ORM's query hangs, nor that it fails."""
    traced = Traced(API, slow=INSTANT)
    with start(traced, library="orm") as outer:
        start(traced).end()
        assert traced.hanging("api") == 1
        if has_inner_failure:
            with start(traced) as inner:
                inner.set_status(StatusCode.ERROR)
        outer.set_status(StatusCode.ERROR)
    assert traced.results("api") == ["an error"]


@pytest.mark.parametrize(("status", "result"), [(401, "ignored"), (429, "HTTP 429")])
def test_client_errors(status: int, result: str) -> None:
    """A rate limit concerns all users, but a refused token may concern only one."""
    traced = Traced(API)
    start(traced, {**url("http://api"), "http.response.status_code": status}).end()
    assert traced.results("api") == [result]


def test_abandoned_span() -> None:
    """The processor forgets a span that nobody can end."""
    traced = Traced(API, slow=INSTANT)
    span = start(traced)
    assert traced.hanging("api") == 1
    del span
    assert not traced.processor._open


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_fork() -> None:
    """The parent's open spans do not hang in its child."""
    traced = Traced(API, slow=INSTANT)
    with start(traced):
        if (pid := os.fork()) == 0:
            os._exit(traced.hanging("api"))
        assert (os.waitpid(pid, 0)[1], traced.hanging("api")) == (0, 1)


def test_call_in_an_exception_handler() -> None:
    """An exception that the caller was already handling does not belong to the call."""
    traced = Traced(API)
    try:
        raise TimeoutError
    except TimeoutError:
        start(traced).end()
    assert traced.results("api") == ["ok"]


@pytest.mark.parametrize(("kind", "shown"), [("a.Timeout", "Timeout"), ("a b.secret", "an error")])
def test_failure_without_an_exception(kind: str, shown: str) -> None:
    """The processor records a type, but never a text."""
    traced = Traced(API)
    with start(traced) as span:
        span.set_attribute("error.type", kind)
        span.set_status(StatusCode.ERROR, "secret")
    assert traced.results("api") == [shown]


def test_ignore() -> None:
    """`ignore` selects exceptions as in `track`."""
    traced = Traced(API, ignore=LookupError)
    for kind in (KeyError, OSError):
        with pytest.raises(kind), use_span(start(traced), end_on_exit=True):
            raise kind("secret")
    assert traced.results("api") == ["ignored", "OSError"]


@pytest.mark.parametrize(("name", "count"), [("call", 1), ("poll", 0), ("unexpected", 0)])
def test_skip(name: str, count: int) -> None:
    """A skipped span neither hangs nor fails. An exception in `skip` reaches nobody."""
    traced = Traced(API, slow=INSTANT, skip=lambda span: {"call": False, "poll": True}[span.name])
    with start(traced) as span:
        span.update_name(name)
        assert traced.hanging("api") == count
    assert len(traced.results("api")) == count


@pytest.mark.parametrize("argument", ["ignore", "skip"])
def test_bad_arguments(argument: str) -> None:
    """A bad argument raises an error at once."""
    with pytest.raises(TypeError, match=f"{argument} must be"):
        Traced(API, **{argument: "text"})  # type: ignore[arg-type]


def test_sampling() -> None:
    """Sampling hides calls, unless the sampler records the spans that it does not export."""
    for sampler, expected in ((ALWAYS_OFF, []), (AlwaysRecordSampler(ALWAYS_OFF), ["ok"])):
        traced = Traced(API, sampler=sampler)
        with start(traced) as span:
            assert not span.get_span_context().trace_flags.sampled
        assert traced.results("api") == expected

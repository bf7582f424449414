"""InfluxDB: check its endpoints `/ping` and `/health`.

Neither endpoint is enough alone. The newest releases of InfluxDB 2 return `/health` with 200 while
they still load their data, but `/ping` with 503. And `/ping` does not report problems of a running
server, but `/health` does. See the API references on docs.influxdata.com. An attempt costs the
server two requests, or three for InfluxDB 3.

If the target names a database, as in the URLs of InfluxDB's Python client, another request lists
the databases that the user can access. This request also checks a password, which both endpoints
ignore.
"""

from collections.abc import Iterator

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady
from service_precheck.core.secrets import printable
from service_precheck.core.text import percent_decoded
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.targets.option import Given
from service_precheck.targets.options import security
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.target import Form, Scheme, Target

from . import options
from . import probe as http
from .options import CONTAINS, JSON, STATUS

_HTTP, _HTTPS = http.SCHEMES
_DATABASES = "q=SHOW+DATABASES"
_REDIRECT = "use the address of InfluxDB itself; if the redirect leads to https://, also add #tls"


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if InfluxDB has started, reports no problem, and has the target's database."""
    try:
        started = _get(target, attempt, "/ping", STATUS.given(((204, 204),)))
        ignores_token = True
    except NotReady as error:
        if error.verdict.cause != Cause.UNEXPECTED_STATUS:
            raise
        # InfluxDB 3 returns its version in JSON.
        started = _get(target, attempt, "/ping", JSON.given(("version",)))
        ignores_token = False
    # InfluxDB 1.7 and earlier do not have this endpoint.
    _get(target, attempt, "/health", STATUS.given(((200, 299), (404, 404))))
    if database := percent_decoded(target.path[1:]):
        seen = f"InfluxDB lists no database {printable(database)}"
        hint = "create it, or grant the user access to it"
        with amending(Cause.UNEXPECTED_BODY, cause=Cause.MISSING_OBJECT, seen=seen, hint=hint):
            _get(target, attempt, "/query", CONTAINS.given((f'["{database}"]',)), query=_DATABASES)
        return ready(f"{started.seen}, and the database {printable(database)} exists")
    if target.login_user:
        _get(target, attempt, "/query", JSON.given(("results",)), query=_DATABASES)
        return ready(f"{started.seen}, and the user can send queries")
    if ignores_token and target[security.TOKEN_FILE]:
        # The query cannot check it, because InfluxDB 2 accepts no bearer token there.
        return ready(f"{started.seen} (token not checked)")
    return started


def _get(target: Target, attempt: Attempt, path: str, expected: Given, query: str = "") -> Verdict:
    http_target = _endpoint(target, path, expected, query=query)
    spec = options.Spec(http_target)
    spec.tls_hint, spec.plaintext_hint = "add #tls", "remove #tls and the other TLS options"
    spec.has_status_option = False
    with amending(Cause.REDIRECT, hint=_REDIRECT):
        return http.check_endpoint(http_target, spec, attempt)


def _endpoint(target: Target, path: str, expected: Given = (), query: str = "") -> Target:
    """Return an endpoint of InfluxDB as an `http:` or `https:` target."""
    given = target.without(security.TLS).given + expected
    scheme = _HTTPS if security.wants_tls(target) else _HTTP
    return target.replace(scheme=scheme, path=path, query=query, given=given)


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    if target.query:
        yield InvalidInput("influxdb:// takes no parameters", "remove the ? and the text after it")
    elif target.path in ("/health", "/ping", "/ready") or "/" in target.path[1:]:
        yield InvalidInput("only a database can follow the host", "use influxdb://HOST/DATABASE")
    elif target.path == "/name":
        # Every list of databases contains this word.
        yield InvalidInput("the gate cannot check a database called name", "use influxdb://HOST")
    else:
        yield from options.check(_endpoint(target, "/ping"))


SCHEMES = (
    Scheme(
        "influxdb",
        Form.URL,
        probe,
        proves=(
            "InfluxDB has loaded its data and reports no problem; with a user, "
            "it accepts the login; if the target names a database, it exists"
        ),
        not_proves="that the user may write to the database",
        example="influxdb://metrics.shop.svc",
        cost=(
            "two or three requests that the server answers from memory; a user or a database adds "
            "one request"
        ),
        logins=("password", "Bearer token", "client certificate"),
        causes=(
            Cause.NOT_READY,
            Cause.MISSING_OBJECT,
            Cause.UNEXPECTED_STATUS,
            Cause.UNEXPECTED_BODY,
            Cause.REDIRECT,
            Cause.AUTH_REQUIRED,
            Cause.AUTH_REFUSED,
            Cause.FORBIDDEN,
            Cause.OVERLOADED,
        ),
        options=(
            *security.CREDENTIAL_OPTIONS,
            security.TOKEN_FILE,
            security.ON_AUTH_REFUSED,
            PROXY,
            security.TLS,
            *security.TLS_OPTIONS,
        ),
        port=default_port("influxdb"),
        check=check,
    ),
)

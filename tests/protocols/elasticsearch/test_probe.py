"""Tests of the Elasticsearch probe with scripted servers: logins, rare errors and invalid
replies."""

import json
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.errors import reports
from harness.http_servers import ScriptedHTTP, later, respond
from harness.tls import TLS, Authority
from service_precheck import reading
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.protocols.elasticsearch import errors
from service_precheck.protocols.elasticsearch.client import ServerError, quoted
from service_precheck.protocols.elasticsearch.health import check_health, check_state, check_writes
from service_precheck.protocols.elasticsearch.options import INDEX
from service_precheck.targets.target import Target
from tests.net.scripted_stream import read

HEALTH = {
    "cluster_name": "logs",
    "status": "green",
    "timed_out": False,
    "number_of_nodes": 3,
    "active_shards": 12,
    "initializing_shards": 0,
    "unassigned_shards": 0,
}
PEER = "127.0.0.1:9200"


def reply(value: object, status: int = 200) -> bytes:
    """Return an HTTP response with this value as JSON."""
    return respond(status, json.dumps(value).encode())


def exception(kind: str, reason: str | None, status: int) -> bytes:
    error = {"type": kind, "reason": reason}
    return reply({"error": {"root_cause": [error], **error}, "status": status}, status)


def verdict_on(response: bytes, ask: Ask, options: str = "") -> tuple[str | None, str]:
    """Return the cause and the text of the verdict on a server that always sends this response."""
    with ScriptedHTTP() as web:
        web.on("*", response)
        verdict = ask(f"elasticsearch://127.0.0.1:{web.port}{options}")
    return verdict.cause, verdict.seen


def test_one_request(web: ScriptedHTTP, ask: Ask) -> None:
    """If the target names no index and the cluster is green, the probe sends only one request."""
    web.on("*", reply(HEALTH))
    verdict = ask(f"elasticsearch://127.0.0.1:{web.port}")
    assert verdict.seen.endswith(": cluster logs is green (12 of 12 shards active, 3 nodes)")
    (request,) = web.requests
    assert request.target == "/_cluster/health?timeout=1s"
    assert request.header("Authorization") is None


@pytest.mark.parametrize(
    ("login", "rest", "sent"),
    [
        ("me:s3cret-word@", "", "Basic bWU6czNjcmV0LXdvcmQ="),
        ("", "#api-key-file={secret}", "ApiKey s3cret-word"),
        ("", "#token-file={secret}", "Bearer s3cret-word"),
        ("me@", "#password-file={secret}", "Basic bWU6czNjcmV0LXdvcmQ="),
    ],
)
def test_logins(
    login: str, rest: str, sent: str, web: ScriptedHTTP, tmp_path: Path, ask: Ask
) -> None:
    """The probe supports every kind of login.

    If the server replies with the status 401, it has refused the login.
    """
    secret = tmp_path / "secret"
    secret.write_text("s3cret-word\n")
    text = f"elasticsearch://{login}127.0.0.1:{web.port}{rest.format(secret=secret)}"
    denied = exception("security_exception", "no: s3cret-word", 401)
    web.on("*", respond(), reply(HEALTH), respond(), denied)
    assert ask(text).ready
    assert web.requests[-1].header("Authorization") == sent
    refused = ask(text)
    assert refused.cause == "auth-refused"
    assert "s3cret-word" not in refused.seen


def test_login_without_tls(web: ScriptedHTTP, authority: Authority, ask: Ask) -> None:
    """Without TLS, the probe first sends a request without the login.

    It sends the login only if the server replies in HTTP.
    """
    web.on("*", respond(405), reply(HEALTH))
    assert ask(f"elasticsearch://me:s3cret-word@127.0.0.1:{web.port}").ready
    first, second = web.requests
    assert (first.method, first.header("Authorization")) == ("OPTIONS", None)
    assert second.header("Authorization") is not None
    with ScriptedHTTP(tls=TLS(authority.issue())) as secure:
        secure.on("*", reply(HEALTH))
        text = f"elasticsearch://me:s3cret-word@{secure.address}#ca={authority.file}"
        assert ask(text).ready
        assert [request.method for request in secure.requests] == ["GET"]


@pytest.mark.parametrize("response", [b"", b"\x15\x03\x03\x00\x02\x02\x0a", b"220 mail\r\n"])
def test_login_and_another_protocol(response: bytes, web: ScriptedHTTP, ask: Ask) -> None:
    """The probe never sends the login to a server that does not speak HTTP."""
    web.on("*", response)
    assert not ask(f"elasticsearch://me:s3cret-word@127.0.0.1:{web.port}").ready
    (request,) = web.requests
    assert request.header("Authorization") is None


def test_invalid_token(tmp_path: Path, web: ScriptedHTTP, ask: Ask) -> None:
    """If a token contains a line break, the cause is `local`, and the probe sends nothing."""
    secret = tmp_path / "secret"
    secret.write_text("one\ntwo")
    verdict = ask(f"elasticsearch://127.0.0.1:{web.port}#token-file={secret}")
    assert verdict.cause == "local"
    assert not web.requests


@pytest.mark.parametrize(
    ("response", "cause", "words"),
    [
        (
            exception("security_exception", "missing authentication credentials", 401),
            "auth-required",
            "missing authentication credentials",
        ),
        (
            exception(
                "security_exception",
                ("action [cluster:monitor/health] is unauthorized for user"),
                403,
            ),
            "forbidden",
            "[cluster:monitor/health] is unauthorized",
        ),
        (
            exception("circuit_breaking_exception", "Data too large", 429),
            "overloaded",
            "Data too l",
        ),
        (exception("master_not_discovered_exception", None, 503), "no-leader", "master_not_disc"),
        (
            exception("cluster_manager_not_discovered_exception", None, 503),
            "no-leader",
            "cluster_m",
        ),
        (
            exception(
                "cluster_block_exception",
                ("blocked by: [SERVICE_UNAVAILABLE/1/state not recovered / initialized];"),
                503,
            ),
            "starting",
            "state not recovered",
        ),
        (
            respond(503, b"OpenSearch Security not initialized."),
            "starting",
            "Security not initialized",
        ),
        (reply({"error": "overwhelmed", "status": 500}, 500), "not-ready", "overwhelmed"),
        (
            respond(502, b"<html>no</html>"),
            "not-ready",
            ("returned 502 Bad Gateway for /_cluster/health"),
        ),
        (respond(404, b"<html>no</html>"), "protocol", "not a reply of Elasticsearch"),
        (respond(200, b"<html>hello</html>"), "protocol", "not a reply of Elasticsearch"),
        (respond(200, b"[1]"), "protocol", "not a reply of Elasticsearch"),
        (respond(200, b"{" * 5000), "protocol", "not a reply of Elasticsearch"),
        (reply({"status": "UP"}), "protocol", "returned no cluster status"),
        (respond(200, b'{"a": "' + b"x" * 70_000 + b'"}'), "protocol", "returned more than 64 KiB"),
        (respond(408, b""), "protocol", "not a reply of Elasticsearch"),
    ],
)
def test_errors(response: bytes, cause: str, words: str, ask: Ask) -> None:
    """Each error leads to the right cause, and the verdict contains the server's message."""
    found, seen = verdict_on(response, ask)
    assert (found, words in seen) == (cause, True), seen


@pytest.mark.parametrize(
    ("login", "response", "cause", "hint"),
    [
        ("", respond(401, b"Unauthorized"), "auth-required", "#password-file="),
        ("me:s3cret-word@", respond(401, b"Unauthorized"), "auth-refused", ""),
        (
            "me:s3cret-word@",
            respond(401, b"Authentication finally failed"),
            "auth-refused",
            "blocks an address",
        ),
        (
            "",
            exception("security_exception", "no permissions for [a] and User [b]", 403),
            "forbidden",
            "`cluster_monitor`",
        ),
        (
            "",
            exception("security_exception", "action [a] is unauthorized for user [b]", 403),
            "forbidden",
            "privilege `monitor`",
        ),
        (
            "",
            respond(503, b"OpenSearch Security not initialized."),
            "starting",
            "`securityadmin.sh`",
        ),
    ],
)
def test_hints(
    login: str, response: bytes, cause: str, hint: str, web: ScriptedHTTP, ask: Ask
) -> None:
    """Hints about logins and permissions use the terms of the product: Elasticsearch or
    OpenSearch."""
    web.on("*", response)
    verdict = ask(f"elasticsearch://{login}127.0.0.1:{web.port}")
    assert (verdict.cause, hint in verdict.hint) == (cause, True), verdict.hint
    assert bool(hint) == bool(verdict.hint)
    # OpenSearch counts a request without a login as a failed login, so the gate waits longer before
    # the next attempt.
    assert verdict.retry_after == (30 if cause == "auth-required" else None)


def test_retry_after(web: ScriptedHTTP, ask: Ask) -> None:
    """The gate waits as long as the header Retry-After requires, but only a few seconds after the
    status 503."""
    web.on("*", later(7), later(7000, 503))
    text = f"elasticsearch://127.0.0.1:{web.port}"
    assert ask(text).retry_after == 7
    assert ask(text).retry_after == 3


@pytest.mark.parametrize(
    ("changes", "options", "cause", "words"),
    [
        ({"status": "red", "initializing_shards": 3}, "", "starting", "is red (12 of 15 shards"),
        ({"status": "red", "unassigned_shards": 3}, "", "not-ready", "is red (12 of 15 shards"),
        ({"status": "yellow", "unassigned_shards": 1}, "", None, "is yellow (12 of 13 shards"),
        ({"status": "yellow", "unassigned_shards": 1}, "#status=green", "not-ready", "is yellow"),
        ({"status": "yellow", "initializing_shards": 1}, "#status=green", "starting", "is yellow"),
        ({}, "#nodes=3", None, "3 nodes"),
        ({}, "#nodes=4", "too-few", "3 nodes); 4 nodes are required"),
        (
            {"number_of_nodes": "many"},
            "",
            "protocol",
            "returned an invalid number for number_of_nodes",
        ),
        ({"active_shards": None}, "", "protocol", "returned an invalid number for active_shards"),
        ({"active_shards": -5}, "", "protocol", "returned an invalid number for active_shards"),
        ({"active_shards": 12.5}, "", "protocol", "returned an invalid number for active_shards"),
        (
            {"unassigned_shards": 1 << 31},
            "",
            "protocol",
            "returned an invalid number for unassigned_shards",
        ),
    ],
)
def test_health(
    changes: dict[str, object], options: str, cause: str | None, words: str, ask: Ask
) -> None:
    """`status` and `nodes` set the status and the number of nodes that the cluster must have."""
    found, seen = verdict_on(reply(HEALTH | changes), ask, options)
    assert (found, words in seen) == (cause, True), seen


@pytest.mark.parametrize("number", ["9" * 39, "9" * 4300, "-" + "9" * 4300, "9" * 5000, "1e400"])
def test_huge_numbers(number: str, ask: Ask) -> None:
    """If a reply contains an impossible number of shards, the cause is `protocol`."""
    shards = f'"active_shards":{number},"initializing_shards":{number},"unassigned_shards":0'
    raw = f'{{"cluster_name":"x","status":"yellow","number_of_nodes":1,{shards}}}'
    cause, seen = verdict_on(respond(200, raw.encode()), ask)
    assert (cause, "returned an invalid number for active_shards" in seen) == ("protocol", True), (
        seen
    )


def test_index_deleted_between_requests(web: ScriptedHTTP, ask: Ask) -> None:
    """If an index disappears between the probe's two requests, the cause is `missing-object`.

    The second reply then has the status 408.
    """
    gone = HEALTH | {"status": "red", "timed_out": True, "active_shards": 0}
    web.on("*", reply({"metadata": {"indices": {"a": {"state": "open"}}}}), reply(gone, 408))
    verdict = ask(f"elasticsearch://127.0.0.1:{web.port}#index=a")
    assert verdict.cause == "missing-object"
    assert [request.target.partition("?")[0] for request in web.requests] == [
        "/_cluster/state/metadata,blocks/a",
        "/_cluster/health/a",
    ]


@pytest.mark.parametrize(
    ("indexes", "active", "cause"),
    [(10_000, 20_000, None), (10_000, 19_999, "starting"), (0, 0, "starting")],
)
def test_primaries_of_yellow_indexes(
    indexes: int, active: int, cause: str | None, web: ScriptedHTTP, ask: Ask
) -> None:
    """If the status is yellow, the indexes must still exist, and each of their primary shards must
    be active."""
    indices = {f"logs-2026.11.23-{number:06}": {"number_of_shards": 2} for number in range(indexes)}
    state = {"metadata": {"indices": {"logs-1": {"state": "open"}}}}
    counts = {"status": "yellow", "active_primary_shards": active, "indices": indices}
    web.on("*", *map(reply, (state, HEALTH | {"status": "yellow"}, counts)))
    assert ask(f"elasticsearch://127.0.0.1:{web.port}#index=logs-*").cause == cause


@pytest.mark.parametrize(
    ("name", "marks", "cause"),
    [
        ("logs", {}, None),
        ("all", {"logs": {"is_write_index": True}, "other": {}}, None),
        ("all", {"logs": {}}, "read-only"),
        ("all", {}, "read-only"),
    ],
)
def test_data_streams(
    name: str, marks: dict[str, object], cause: str | None, web: ScriptedHTTP, ask: Ask
) -> None:
    """Only the newest index of a data stream must accept writes.

    If the gate cannot identify it, all must.
    """
    old = {"state": "open", "settings": {"index": {"blocks": {"write": "true"}}}}
    indices = {
        ".ds-logs-2026.01.02-1000000": {"state": "open"},
        ".ds-logs-2026.01.02-999999": old,
        "shrink-a1b2-.ds-logs-2026.01.01-000001": old,
    }
    aliases = {stream: {"aliases": {name: mark}} for stream, mark in marks.items()}
    replies = [{"metadata": {"indices": indices}}, *[aliases] * (name == "all"), HEALTH]
    web.on("*", *map(reply, replies))
    assert ask(f"elasticsearch://127.0.0.1:{web.port}#index={name}#writable").cause == cause


def test_pattern_with_many_indexes(web: ScriptedHTTP, ask: Ask) -> None:
    """A pattern in #index may match 10,000 indexes.

    If the reply is longer than 1 MiB, the hint suggests a pattern that matches fewer.
    """
    indices = {f"logs-2026.11.23-{number:06}": {"state": "open"} for number in range(10_000)}
    state = json.dumps({"metadata": {"indices": indices}}, separators=(",", ":")).encode()
    assert 400_000 < len(state) < 1 << 20
    web.on("*", respond(200, state), reply(HEALTH), respond(200, state + b" " * (1 << 20)))
    text = f"elasticsearch://127.0.0.1:{web.port}#index=logs-*"
    assert ask(text).ready
    verdict = ask(text)
    assert verdict.cause == "unsupported"
    assert verdict.seen.endswith("more than 1024 KiB for /_cluster/state/metadata,blocks/logs-*")
    assert "fewer indexes" in verdict.hint


def test_names_are_encoded() -> None:
    """The names of indexes are percent-encoded in the request, except for `*`."""
    assert quoted("logs-*") == "logs-*"
    assert quoted("<logs-{now/d}>") == "%3Clogs-%7Bnow%2Fd%7D%3E"
    assert quoted("a?b é") == "a%3Fb%20%C3%A9"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("elasticsearch://a@es#token-file=/x", "more than one kind of credentials"),
        ("elasticsearch://es#api-key-file=/x#token-file=/y", "more than one kind of credentials"),
        ("elasticsearch://es#user=a:b", "the user contains a colon"),
        ("elasticsearch://es#password-file=/x", "#password-file= needs a user"),
        ("elasticsearch://es#index=a,b", "write #index=a#index=b"),
        ("elasticsearch://es#status=red", "use yellow or green"),
        ("elasticsearch://es#tls=false#ca=/x", "#tls= turns TLS off"),
    ],
)
def test_invalid_targets(text: str, words: str) -> None:
    """The parser reports an error in a target before the probe connects."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, words)


SCALARS = st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=20)
NAMES = """blocks global 1 2 9 levels write description metadata indices a state close settings
index
read_only true status red yellow green error type reason cluster_name number_of_nodes active_shards
initializing_shards unassigned_shards timed_out"""
WORDS = st.sampled_from(NAMES.split())
JSON = st.recursive(
    SCALARS | WORDS,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(WORDS, inner, max_size=4),
)


def target_with(options: str) -> Target:
    """Return a target with these options."""
    target = reading.parse(f"elasticsearch://es{options}")
    assert isinstance(target, Target)
    return target


TARGETS = tuple(
    map(target_with, ("", "#index=a", "#index=a#writable", "#writable#status=green#nodes=2"))
)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("", [""]),
        ("#writable", ["no cluster-wide block prevents writes"]),
        (
            "#index=a#index=b*#writable",
            ["no block prevents writes to a", "no block prevents writes to b*"],
        ),
    ],
)
def test_writable(options: str, expected: list[str]) -> None:
    """Without #index, the verdict claims only that the cluster as a whole accepts writes.

    A full disk blocks single indexes, which the probe has not checked.
    """
    leaf = target_with(options)
    state: dict[str, object] = {"metadata": {"indices": {"a": {"state": "open"}}}}
    names = leaf[INDEX] or [""] * len(expected)
    assert [check_writes(leaf, state, name, ["a"], PEER) for name in names] == expected


@pytest.mark.slow
@given(value=st.dictionaries(WORDS, JSON, max_size=5), leaf=st.sampled_from(TARGETS))
def test_any_reply(value: dict[str, object], leaf: Target) -> None:
    """Whatever JSON object the server sends, the probe returns a verdict and never crashes."""
    causes = set()
    try:
        assert check_health(leaf, value, PEER)
    except NotReady as error:
        causes.add(error.verdict.cause)
    try:
        check_state(leaf, value, "a", PEER)
        check_writes(leaf, value, "a", ["a"], PEER)
    except NotReady as error:
        causes.add(error.verdict.cause)
    for status in (200, 401, 403, 408, 429, 503, 504):
        response, _ = read([b"HTTP/1.1 %d\r\n\r\n" % status])
        error_reply = ServerError("peer", "/", response, value, b"")
        causes.add(errors.explain(error_reply, logged_in=False).verdict.cause)
    assert causes <= set(Cause)


def test_an_index_as_the_prefix(web: ScriptedHTTP, ask: Ask) -> None:
    """If the server rejects a request below the prefix, the hint names the option for an index."""
    web.on("*", exception("illegal_argument_exception", "unrecognized parameter: [timeout]", 400))
    verdict = ask(f"elasticsearch://127.0.0.1:{web.port}#prefix=/orders")
    assert "#index=NAME" in verdict.hint
    assert "not a reply" not in verdict.seen


def test_a_pattern_needs_an_open_index() -> None:
    """A search skips the closed indexes that a pattern matches, but something must be left."""
    target = reading.parse("elasticsearch://search#index=logs-*")
    assert isinstance(target, Target)
    indexes = {"logs-1": {"state": "close"}, "logs-2": {"state": "open"}}
    state: dict[str, object] = {"metadata": {"indices": indexes}}
    assert "logs-1 is closed" in check_state(target, state, "logs-*", "search")
    del indexes["logs-2"]
    with pytest.raises(NotReady):
        check_state(target, state, "logs-*", "search")


def test_the_request_for_an_alias_has_no_parameter(web: ScriptedHTTP, ask: Ask) -> None:
    """Elasticsearch 9 rejects `?local=true` there, but accepts it for the state of the cluster."""
    index = {"state": "open", "aliases": {"orders": {}}}
    web.on("*", reply({**HEALTH, "metadata": {"indices": {"orders-1": index}}}))
    assert ask(f"elasticsearch://127.0.0.1:{web.port}#index=orders#writable").ready
    assert "/orders/_alias" in [request.target for request in web.requests]

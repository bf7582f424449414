"""Tests of the S3 probe with scripted servers: signatures, regions, and errors that no test server
sends."""

import time
from types import SimpleNamespace

import pytest

from harness.attempts import Ask, probe
from harness.errors import reports
from harness.http_servers import ScriptedHTTP, respond
from harness.names import ScriptedDNS
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.net.attempt import Shared
from service_precheck.net.aws import sigv4
from service_precheck.net.dns.resolver import Resolver
from service_precheck.net.http1 import Location
from tests.net.dns.simulated import Set

KEYS = "app:s3cret-word@"
S3 = ("X-Amz-Request-Id", "1")


def error(status: int, code: str, *headers: tuple[str, str], more: str = "") -> bytes:
    """Return an error as S3 sends it. `more` contains more elements of the XML document."""
    text = f"<Error><Code>{code}</Code><Message>the reason</Message>{more}</Error>"
    return respond(status, text.encode(), S3, *headers)


@pytest.mark.parametrize(
    ("query", "signature"),
    [
        ("lifecycle=", "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"),
        ("max-keys=2&prefix=J", "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"),
    ],
)
def test_the_signatures_in_the_documentation_of_aws(
    query: str, signature: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The signatures are the same as in the examples of the Amazon S3 API Reference."""
    day = SimpleNamespace(strftime=time.strftime, gmtime=lambda: time.gmtime(1369353600))
    monkeypatch.setattr(sigv4, "time", day)
    keys = sigv4.Keys("AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", token="")
    location = Location("https", "examplebucket.s3.amazonaws.com", 443, f"/?{query}")
    headers = dict(sigv4.sign(keys, "us-east-1", "GET", location))
    assert headers["Authorization"].endswith(f"Signature={signature}")


@pytest.mark.parametrize("key", ["orders/*", "*/today/", "orders/today.csv"])
def test_a_star_is_not_a_wildcard(key: str, web: ScriptedHTTP, ask: Ask) -> None:
    """The verdict itself explains the star, and does not prove that the objects are gone."""
    web.on("*", *([] if key.endswith("/") else [respond(404, b"", S3)]), respond(200, b"", S3))
    verdict = ask(f"s3://{KEYS}{web.address}/uploads/{key}")
    assert verdict.cause == "missing-object"
    assert ("* is not a wildcard" in verdict.seen) == verdict.inconclusive == ("*" in key)


@pytest.mark.parametrize("key", ["/orders/", "orders//", "orders//today/", "orders/"])
def test_two_slashes_in_a_row(key: str, web: ScriptedHTTP, ask: Ask) -> None:
    """An empty list for such a prefix does not prove that the objects are gone."""
    web.on("*", respond(200, b"", S3))
    verdict = ask(f"s3://{KEYS}{web.address}/uploads/{key}")
    assert verdict.cause == "missing-object"
    assert ("two slashes" in verdict.seen) == verdict.inconclusive == (key != "orders/")


@pytest.mark.parametrize("key", ["", "orders/", "orders/today.csv"])
def test_the_permissions_in_the_hint(key: str, web: ScriptedHTTP, ask: Ask) -> None:
    """Only an object needs s3:GetObject.

    For a bucket or a prefix, the hint names only s3:ListBucket.
    """
    web.on("*", error(403, "AccessDenied"))
    verdict = ask(f"s3://{KEYS}{web.address}/uploads/{key}")
    assert (verdict.cause, "s3:ListBucket" in verdict.hint) == ("forbidden", True)
    assert ("s3:GetObject" in verdict.hint) == (key == "orders/today.csv")


def test_two_requests(web: ScriptedHTTP, ask: Ask) -> None:
    """If the bucket exists, the probe sends one request.

    MinIO's health endpoint gets another, without keys.
    """
    web.on("*", respond(200, b"", S3), respond(200, b"", S3, ("Server", "MinIO")), respond(200))
    assert ask(f"s3://{KEYS}{web.address}/uploads").ready
    assert ask(f"s3://{KEYS}{web.address}/uploads").ready
    sent = [
        (request.method, request.target, bool(request.header("Authorization")))
        for request in web.requests
    ]
    bucket = ("HEAD", "/uploads", True)
    assert sent == [bucket, bucket, ("GET", "/minio/health/cluster", False)]


@pytest.mark.parametrize(
    ("host", "region"),
    [("", "us-east-1"), ("s3.eu-central-1.amazonaws.com", "eu-central-1")],
)
def test_the_region(host: str, region: str, web: ScriptedHTTP, names: ScriptedDNS) -> None:
    """The first signature is for the region in the host's name.

    After an error, the server's region counts.
    """
    names.add(host or "store.example", "A", "127.0.0.1")
    refusal = error(400, "AuthorizationHeaderMalformed", more="<Region>eu-west-1</Region>")
    web.on("*", respond(400), refusal, respond(200, b"", S3))
    shared = Shared(Resolver(Set(servers=(names.address,))))
    assert probe(f"s3://{KEYS}{host or 'store.example'}.:{web.port}/uploads", shared).ready
    scopes = [(request.header("Authorization") or "").split("/")[2] for request in web.requests]
    assert scopes == [region, region, "eu-west-1"]


@pytest.mark.parametrize("region", ["", "eu\r\nX-Evil: 1", "é", "x" * 100])
def test_an_invalid_region(region: str, web: ScriptedHTTP, ask: Ask) -> None:
    """A text that cannot be a region never gets into a header."""
    refusal = error(400, "AuthorizationHeaderMalformed", more=f"<Region>{region}</Region>")
    web.on("*", refusal)
    assert ask(f"s3://{KEYS}{web.address}/uploads").cause == "unexpected-status"
    assert len(web.requests) == 2


@pytest.mark.parametrize(
    ("keys", "reply", "cause", "words"),
    [
        (KEYS, error(503, "SlowDown"), "overloaded", "SlowDown: the reason"),
        (KEYS, error(503, "ServiceUnavailable"), "not-ready", "ServiceUnavailable"),
        (KEYS, error(500, "InternalError"), "not-ready", "InternalError"),
        (KEYS, error(400, "ExpiredToken"), "auth-refused", "ExpiredToken"),
        (KEYS, error(400, "InvalidToken"), "auth-refused", "InvalidToken"),
        (KEYS, error(400, "KeyTooLongError"), "unexpected-status", "KeyTooLongError"),
        (KEYS, error(400, "InvalidBucketName"), "missing-object", "InvalidBucketName"),
        (KEYS, error(403, "AllAccessDisabled"), "forbidden", "AllAccessDisabled"),
        ("", error(403, "AccessDenied"), "auth-required", "AccessDenied"),
        (
            KEYS,
            respond(502, b"<html>no</html>"),
            "not-ready",
            "returned 502 Bad Gateway for /uploads",
        ),
        (KEYS, respond(200, b"<html>hello</html>"), "protocol", "not a reply of an S3 server"),
        (KEYS, respond(404, b"<html>no</html>"), "protocol", "not a reply of an S3 server"),
    ],
)
def test_errors(
    keys: str, reply: bytes, cause: str, words: str, web: ScriptedHTTP, ask: Ask
) -> None:
    """Each error of the server has the right cause. The verdict contains the server's message."""
    web.on("*", reply)
    verdict = ask(f"s3://{keys}{web.address}/uploads")
    assert (verdict.cause, words in verdict.seen) == (cause, True), verdict


@pytest.mark.parametrize(
    ("status", "code"), [(301, "PermanentRedirect"), (400, "IllegalLocationConstraintException")]
)
def test_a_bucket_in_another_region(status: int, code: str, web: ScriptedHTTP, ask: Ask) -> None:
    """If AWS has the bucket in another region, the hint shows the right target."""
    region = ("x-amz-bucket-region", "eu-west-3")
    web.on("*", error(status, code, region))
    verdict = ask(f"s3://{KEYS}{web.address}/uploads/a%20b")
    assert verdict.cause == "redirect"
    assert verdict.hint == "write s3s://s3.eu-west-3.amazonaws.com/uploads/a%20b"


@pytest.mark.parametrize(
    ("status", "cause"),
    [(200, None), (307, None), (403, None), (404, "protocol"), (503, "not-ready")],
)
def test_a_server_without_keys(status: int, cause: str | None, web: ScriptedHTTP, ask: Ask) -> None:
    """Without keys and a bucket, a refusal proves that the server answers. AWS sends a redirect."""
    web.on("*", respond(status, b"", S3))
    assert ask(f"s3://{web.address}").cause == cause


def test_an_invalid_session_token(
    monkeypatch: pytest.MonkeyPatch, web: ScriptedHTTP, ask: Ask
) -> None:
    """If the session token contains a line break, the cause is `local`, and the probe sends
    nothing."""
    monkeypatch.setenv("TOKEN", "one\ntwo")
    verdict = ask(f"s3://{KEYS}{web.address}/uploads#session-token-env=TOKEN")
    assert verdict.cause == "local"
    assert not web.requests


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("s3://minio:9000/uploads#session-token-env=TOKEN", "#session-token-env= needs a user"),
        ("s3://minio:9000/uploads?versionId=3", "the target has a query"),
        ("s3://minio:9000//a", "the bucket is missing"),
        ("s3://app@minio:9000/uploads", "the user needs a password"),
        ("s3s://minio:9000/uploads#cert-key=/x", "has no option #cert-key"),
    ],
)
def test_invalid_targets(text: str, words: str) -> None:
    """The parser reports an error in a target before the probe connects."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, words)


@pytest.mark.parametrize(
    ("status", "cause"),
    [
        (200, None),
        (404, "missing-object"),
        (403, "forbidden"),
        (503, "not-ready"),
        (400, "protocol"),
    ],
)
def test_an_object_after_an_error(
    status: int, cause: str | None, web: ScriptedHTTP, ask: Ask
) -> None:
    """Only the status 404 proves that an object is missing, even if the bucket exists."""
    web.on("/uploads/a", respond(status, b"", S3))
    web.on("/uploads", respond(200, b"<ListBucketResult></ListBucketResult>", S3))
    assert ask(f"s3://{KEYS}{web.address}/uploads/a").cause == cause


@pytest.mark.parametrize(
    ("status", "headers", "cause", "words"),
    [
        (200, (), None, "the cluster accepts writes"),
        (404, (), None, "bucket uploads exists"),
        (503, (("X-Minio-Write-Quorum", "3"),), "no-quorum", "too few drives"),
        (503, (("X-Minio-Server-Status", "offline"),), "starting", "MinIO is still starting"),
        (502, (), "not-ready", "502 Bad Gateway"),
    ],
)
def test_the_health_of_minio(
    status: int,
    headers: tuple[tuple[str, str], ...],
    cause: str | None,
    words: str,
    web: ScriptedHTTP,
    ask: Ask,
) -> None:
    """MinIO must accept writes. If a proxy hides the health endpoint, the verdict does not claim
    it."""
    web.on("/uploads", respond(200, b"", S3, ("Server", "MinIO")))
    web.on("/minio/health/cluster", respond(status, b"", *headers))
    verdict = ask(f"s3://{KEYS}{web.address}/uploads")
    assert (verdict.cause, words in verdict.seen) == (cause, True), verdict
    assert ("accepts writes" in verdict.seen) == (status == 200)


def test_a_proxy_that_answers_head(web: ScriptedHTTP, ask: Ask) -> None:
    """If a proxy returns 200 for each HEAD request, the list of objects decides."""
    web.on("*", respond(200), respond(200, b"<ListBucketResult/>", S3))
    assert ask(f"s3://{KEYS}{web.address}/uploads/a").cause == "missing-object"
    web.on("*", respond(200), respond(200, b"<Contents><Key>ab</Key></Contents>", S3))
    assert ask(f"s3://{KEYS}{web.address}/uploads/a").cause == "missing-object"
    web.on("*", respond(200), respond(200, b"<Contents><Key>a</Key></Contents>", S3))
    assert ask(f"s3://{KEYS}{web.address}/uploads/a").ready


@pytest.mark.parametrize("scheme", ["s3", "s3s", "https"])
@pytest.mark.parametrize("secret", ["/S3cretab+cd", "/S3cretab/cd"])
def test_a_secret_key_that_starts_with_a_slash(scheme: str, secret: str) -> None:
    """The advice is to encode the slash. The access key is not a bucket or a host."""
    with pytest.raises(UsageError) as caught:
        reading.parse(f"{scheme}://AKIAX:{secret}@minio:9000/uploads")
    (found,) = caught.value.errors
    assert "%2F" in str(found)
    assert "S3cret" not in str(found)


@pytest.mark.parametrize("scheme", ["s3", "s3s"])
def test_a_bucket_with_an_at_sign(scheme: str) -> None:
    """An `@` in the bucket ends a login whose secret key has a slash.

    An object's name may contain one.
    """
    with pytest.raises(UsageError) as caught:
        reading.parse(f"{scheme}://AKIAX:12/S3cretab+cd@minio:9000/uploads")
    (found,) = caught.value.errors
    assert "%2F" in str(found)
    assert "S3cret" not in str(found)
    reading.parse(f"{scheme}://{KEYS}minio:9000/uploads/logo@2x.png")
    reading.parse(f"{scheme}://{KEYS}uploads.s3.amazonaws.com:443/logo@2x.png")


@pytest.mark.parametrize("text", ["s3://my-bucket/a/b", "s3://https://minio:9000/uploads"])
def test_a_target_without_a_port(text: str) -> None:
    """AWS's own tools write only the bucket. The message shows where the server belongs."""
    with pytest.raises(UsageError, match="s3://HOST:PORT/BUCKET, or s3s://BUCKET"):
        reading.parse(text)

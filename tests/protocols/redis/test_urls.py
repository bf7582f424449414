"""The URLs of Redis clients become targets that require the same."""

import pytest

from service_precheck.connections.services.redis import HARMLESS
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse
from service_precheck.targets.groups import leaves


@pytest.mark.parametrize(
    ("url", "same"),
    [
        ("redis://:pw@cache:6380/0?db=3&socket_timeout=5", "redis://:pw@cache:6380/3"),
        ("redis://cache?username=a&password=b", "redis://a:b@cache"),
        ("rediss://cache/0?ssl_cert_reqs=CERT_NONE&ssl_ca_certs=/x", "rediss://cache/0#insecure"),
        ("rediss://cache?ssl_cert_reqs=required&ssl_ca_certs=/ca", "rediss://cache#ca=/ca"),
        ("rediss://cache?ssl_certfile=/c&ssl_keyfile=/k", "rediss://cache#cert=/c#cert-key=/k"),
        ("rediss://cache?ssl_cert_reqs=none#ca=/ca", "rediss://cache#ca=/ca"),
        (
            "redis+socket:///run/r.sock?virtual_host=2",
            "redis://localhost/2#unix-socket=/run/r.sock",
        ),
        ("redis+sentinel://a/main/1", "redis://a:26379/1#sentinel=main"),
        (
            "redis+sentinel://:pw@a,b:1/main#timeout=5s",
            "any(redis://:pw@a:26379#sentinel=main, redis://:pw@b:1#sentinel=main)#timeout=5s",
        ),
        ("redis://a:first@cache?username=b&password=second", "redis://a:first@cache"),
        ("redis://cache?password=a+b%2B", "redis://:a%20b%2B@cache"),
        ("redis://cache/99?db=", "redis://cache/99"),
        ("redis://cache?db=&db=99&db=0", "redis://cache/99"),
        ("redis://a?sentinel_password=p#sentinel=b", "redis://a#sentinel-password=p#sentinel=b"),
        ("valkey://cache", "redis://cache"),
        ("redis://cache/messages", "redis://cache"),
        ("redis://cache/messages/symfony/worker-1?dbindex=2", "redis://cache/2"),
        ("redis://cache/3/sessions", "redis://cache/3"),
        ("redis://cache?database=4", "redis://cache/4"),
    ],
)
def test_a_url_and_its_target(url: str, same: str) -> None:
    """redis-py, Celery and others read their URLs in this way."""
    assert parse(url) == parse(same)


def test_unknown_parameters_are_in_the_log() -> None:
    """The gate ignores a parameter that it does not know, and says so."""
    (target,) = leaves(parse("redis://cache?socket_timeout=5&magic=1"))
    assert target.notes == ("the gate does not know ?magic=, and ignores it",)


@pytest.mark.parametrize(
    ("url", "right"),
    [
        ("redis+pigeon://a", "write redis://HOST"),
        ("redis://a?ssl_cert_reqs=none", "?ssl_cert_reqs= needs TLS"),
        ("redis://a?ssl_ca_certs=/ca", "start the URL with rediss, or remove the parameter"),
    ],
)
def test_errors(url: str, right: str) -> None:
    """The message shows what to write instead."""
    with pytest.raises(UsageError) as caught:
        parse(url)
    assert right in str(caught.value)


def test_parameters_without_effect() -> None:
    """The gate ignores these parameters silently, and names any other in a note."""
    (target,) = leaves(parse(f"redis://cache?{'=1&'.join(HARMLESS)}=1&magic=2"))
    assert target.notes == ("the gate does not know ?magic=, and ignores it",)

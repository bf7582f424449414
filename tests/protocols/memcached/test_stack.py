"""memcached in the commands of the stack."""

from pathlib import Path

import pytest

from tests.stack.test_suggest import FROM_SECRET, TIMEOUT, gates, pod, server, suggested


@pytest.mark.parametrize(
    ("arguments", "env", "target"),
    [
        ("-m 64 -b 1024", {}, "memcached://cache:11211"),
        ("--auth-file=/etc/logins", {}, "cache:11211"),
        ("--enable-ssl", {}, "cache:11211"),
        ("", {"MEMCACHED_PASSWORD": FROM_SECRET}, "cache:11211"),
    ],
)
def test_suggest(arguments: str, env: dict[str, object], target: str, tmp_path: Path) -> None:
    """`suggest` uses the scheme, unless the server would refuse the probe."""
    service, cache = server("cache", "memcached:1.6", 11211, **env)
    cache["spec"]["containers"][0]["args"] = arguments.split()
    objects = [service, cache, pod("shop", {"CACHE_HOST": "cache"})]
    assert gates(suggested(tmp_path, objects))["shop"]["args"] == [target + TIMEOUT]


def test_suggest_takes_a_url_with_credentials(tmp_path: Path) -> None:
    """The probe ignores the credentials, so the gate can take the application's URL."""
    env = {"P": FROM_SECRET, "CACHE_URL": "memcached://app:$(P)@cache.example.org"}
    component = suggested(tmp_path, [pod("shop", dict(env))])
    assert gates(component)["shop"]["args"] == ["env(CACHE_URL)" + TIMEOUT]

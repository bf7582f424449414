"""The targets for a Django project's settings."""

import os
import ssl
import sys
from typing import Any
from unittest.mock import patch

import pymysql
import pytest
import redis
from django.conf import settings
from django.db.utils import ConnectionHandler
from django.test import override_settings
from hypothesis import example, given
from hypothesis import strategies as st

from service_precheck import CallLimits, UsageError
from service_precheck.connections.demands import Tls
from service_precheck.integrations.django import databases, project
from service_precheck.integrations.django.services import cache_connections
from service_precheck.protocols.redis.options import SENTINEL_PASSWORD
from service_precheck.targets.building.tree import Builder
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.common_options import OPTIONAL, RUNBOOK
from service_precheck.targets.groups import leaves
from service_precheck.targets.options.readiness import ROLE

Settings = dict[str, Any]
SECRET = "kettle-of-fish"
REDIS, DJANGO_REDIS = "django.core.cache.backends.redis.RedisCache", "django_redis.cache.RedisCache"
MEMCACHED = "django.core.cache.backends.memcached.PyMemcacheCache"
PG, MY, BY_DRIVER = "postgresql://app:***@", "mysql://app:***@", "check://db"


def database(engine: str = "postgresql", **changes: object) -> Settings:
    connection = {"HOST": "db", "USER": "app", "PASSWORD": SECRET, "NAME": "shop"}
    return {
        "DATABASES": {
            "default": {"ENGINE": f"django.db.backends.{engine}", **connection, **changes}
        }
    }


def cache(backend: str, location: object, **options: object) -> Settings:
    return {"CACHES": {"default": {"BACKEND": backend, "LOCATION": location, "OPTIONS": options}}}


def broker(url: object, **more: object) -> Settings:
    return {f"CELERY_BROKER_{name}": value for name, value in {"URL": url, **more}.items()}


def read(values: Settings, **environment: str) -> project.Project:
    if not settings.configured:
        settings.configure()
    pymysql.install_as_MySQLdb()
    values = database() | values
    connections = ConnectionHandler(values.pop("DATABASES"))
    with (
        override_settings(**values),
        patch.object(databases, "connections", connections),
        patch.object(project, "connections", connections),
        patch.dict(os.environ, {"HOME": "/nonexistent", **environment}, clear=True),
    ):
        return project.read_project()


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        (database(OPTIONS={"pool": {"max_size": 4}}), f"{PG}db:5432/shop"),
        (database(HOST="::1", PORT=6432), f"{PG}[::1]:6432/shop"),
        (database(HOST="/cloudsql/a:b:c"), f"{PG}localhost:5432/shop#unix-socket=/cloudsql/a:b:c"),
        (
            database(HOST="a,b", PORT="1,2", OPTIONS={"target_session_attrs": "read-write"}),
            f"any({PG}a:1/shop#role=primary, {PG}b:2/shop#role=primary)",
        ),
        (database(OPTIONS={"sslmode": "prefer", "sslcert": None}), f"{PG}db:5432/shop#tls=prefer"),
        (database(OPTIONS={"sslmode": "require"}), f"{PG}db:5432/shop#insecure"),
        (
            database(OPTIONS={"sslmode": "verify-full", "sslrootcert": "/ca"}),
            f"{PG}db:5432/shop#tls=require#ca=/ca",
        ),
        (
            database(OPTIONS={"sslmode": "verify-ca", "sslrootcert": "/ca"}),
            f"{PG}db:5432/shop#tls=require#ca=/ca#verify-ca",
        ),
        (database(OPTIONS={"service": "shop"}), BY_DRIVER),
        (database(OPTIONS={"gssencmode": "require"}), BY_DRIVER),
        (database(OPTIONS={"require_auth": "md5"}), f"{PG}db:5432/shop#require-auth=md5"),
        (database("mysql", OPTIONS={"server_public_key": b"key"}), BY_DRIVER),
        (cache(REDIS, "redis://a", connection_class=redis.SSLConnection), "rediss://a:6379/0"),
        (
            broker("amqp://a:1", USE_SSL={"server_hostname": "b"}),
            "amqps://guest:***@a:1/#server-name=b",
        ),
        (database(PASSWORD="a\n"), BY_DRIVER),
        (database(HOST=""), BY_DRIVER),
        (database("mysql", OPTIONS={"ssl_mode": "REQUIRED"}), f"{MY}db:3306/shop#insecure"),
        (database("mysql", HOST="/run/s"), f"{MY}localhost:3306/shop#unix-socket=/run/s"),
        (database("mysql", HOST="localhost"), BY_DRIVER),
        (database("mysql", OPTIONS={"ssl": {"ca": "/ca"}}), BY_DRIVER),
        (database("mysql", OPTIONS={"read_default_file": "/my.cnf"}), BY_DRIVER),
        (database(OPTIONS={"assume_role": "owner"}), BY_DRIVER),
        (database("sqlite3", NAME=":memory:"), BY_DRIVER),
        (cache(REDIS, "redis://a/1,redis://b", db=2), "all(redis://a:6379/1, redis://b:6379/2)"),
        (cache(REDIS, "unix:///run/s?db=3"), "redis://localhost:6379/3#unix-socket=/run/s"),
        (cache(DJANGO_REDIS, "redis://app@a", PASSWORD=SECRET), "redis://app:***@a:6379/0"),
        (
            cache(DJANGO_REDIS, "rediss://a", CONNECTION_POOL_KWARGS={"ssl_cert_reqs": False}),
            "rediss://a:6379/0#insecure",
        ),
        (
            cache(DJANGO_REDIS, "redis://main/1", SENTINELS=[("a", 1), ("b", 2)]),
            "any(redis://a:1/1#sentinel=main, redis://b:2/1#sentinel=main)",
        ),
        (cache(MEMCACHED, ["a", "unix:/run/s"]), "all(memcached://a:11211, unix:///run/s)"),
        (broker("amqp://"), "amqp://guest:***@localhost:5672/"),
        (
            broker("pyamqp://app@a//;amqp://b/shop"),
            "any(amqp://app:***@a:5672/, amqp://guest:***@b:5672/shop)",
        ),
        (broker("amqp://a:1", USE_SSL={"ca_certs": "/ca"}), "amqps://guest:***@a:1/#ca=/ca"),
        (broker("rediss://a"), "rediss://a:6379/0#insecure"),
        (broker("rediss://a?ssl_ca_certs=/ca"), "rediss://a:6379/0#ca=/ca"),
        (broker("redis://a", USE_SSL={"ssl_cert_reqs": ssl.CERT_REQUIRED}), "rediss://a:6379/0"),
        (
            broker("rediss://a", USE_SSL={"ssl_cert_reqs": ssl.CERT_NONE}),
            "rediss://a:6379/0#insecure",
        ),
        (broker("redis+socket:///s?virtual_host=2"), "redis://localhost:6379/2#unix-socket=/s"),
        (
            broker(["sentinel://a", "sentinel://b:1"], TRANSPORT_OPTIONS={"master_name": "main"}),
            "any(redis://a:26379/0#sentinel=main, redis://b:1/0#sentinel=main)",
        ),
    ],
)
def test_targets(values: Settings, expected: str) -> None:
    """Each backend gets a target that requires the same as its driver."""
    target = read(values).targets[-1]
    assert str(target).replace(f"#name={target.name}", "") == expected
    assert not any(leaf.notes for leaf in leaves(target))


def test_environment() -> None:
    """The variables of libpq are defaults, but that of Celery takes precedence."""
    found = read(broker("amqp://"), PGHOST="other", PGPORT="1", CELERY_BROKER_URL="redis://a")
    assert [leaf.where() for leaf in leaves(found.root())] == ["db:1", "a:6379"]
    assert [target.name for target in read({}, PRECHECK_TARGETS="a:1").targets] == ["db", "a:1"]


@pytest.mark.slow
@given(st.text(st.sampled_from("aX29C$(){}%#@:/?&=+,;'\"\\ é"), min_size=1))
@example("$(HOME)")
@example("env(HOME)")
@example("a%2C@tcp(b)")
def test_passwords(password: str) -> None:
    """No character of a password counts as syntax, even in a group."""
    others = cache(DJANGO_REDIS, ["redis://a", "unix:///b"], PASSWORD=password)
    others |= broker("amqp://a;amqp://b", PASSWORD=password)
    for engine, host in (("postgresql", "a,b"), ("mysql", "a")):
        found = read(database(engine, HOST=host, PASSWORD=password) | others)
        assert {leaf.password.reveal() for leaf in leaves(found.root())} == {password}


@pytest.mark.parametrize(
    ("values", "reason"),
    [
        (cache("django.core.cache.backends.base.BaseCache", ""), "no probe for django.core"),
        (cache(MEMCACHED, "a", username="app"), "neither credentials"),
        (cache(REDIS, "redis://a", credential_provider=object()), "credential_provider"),
        (cache(REDIS, "rediss://a", ssl_check_hostname=False), "without ssl_ca_certs"),
        (broker(f"sqs://key:{SECRET}@"), "AMQP or Redis"),
        (broker("redis://:a%0A@a"), "line break"),
        ({}, "CELERY_BROKER_URL is not set"),
    ],
)
def test_unsupported(values: Settings, reason: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A note explains why a backend has no target."""
    monkeypatch.setitem(sys.modules, "celery", object())
    found = read(values)
    assert [target.name for target in found.targets] == ["db"]
    assert reason in found.notes[0]
    assert SECRET not in found.notes[0]


def test_local_backends() -> None:
    """A cache in memory and eager tasks need neither a target nor a note."""
    found = read(broker("amqp://") | {"CELERY_TASK_ALWAYS_EAGER": True})
    assert (found.unwatched, found.notes) == ({"cache": True, "broker": True}, [])


def test_precheck_setting() -> None:
    """PRECHECK skips and replaces backends, and adds options to groups and their members."""
    options = {"optional": True, "role": "primary", "runbook": "https://wiki/a#b"}
    precheck = {"skip": ["db"], "targets": ["a:1#name=broker"], "options": {"cache": options}}
    values = cache(REDIS, ["redis://a", "redis://b"]) | broker("amqp://") | {"PRECHECK": precheck}
    group, own = read(values).targets
    assert (group[OPTIONAL], group[RUNBOOK]) == (True, "https://wiki/a#b")
    assert [leaf[ROLE] for leaf in leaves(group)] == ["primary", "primary"]
    assert str(own) == "a:1#name=broker"


def test_the_first_parameter_counts() -> None:
    """It does for redis-py, which would verify the certificate."""
    url = "rediss://a/0?ssl_cert_reqs=required&ssl_cert_reqs=none"
    (connection,) = cache_connections(cache(REDIS, url)["CACHES"]["default"])
    assert connection.demands.tls is Tls.VERIFIED


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"PRECHECK": []}, "not a dict"),
        ({"PRECHECK": {"SKIP": []}}, "use one of targets, options, skip, ignore, every, limits"),
        ({"PRECHECK": {"skip": ["default"]}}, "use one of db, cache, broker"),
        ({"PRECHECK": {"skip": ["db"]}}, "nothing to check"),
        ({"PRECHECK": {"every": "10s"}}, "10 for ten seconds"),
        ({"PRECHECK": {"limits": {"failures": 3}}}, "CallLimits"),
        ({"PRECHECK": {"targets": f"redis://:{SECRET}@a"}}, "use one like"),
        ({"PRECHECK": {"targets": [f"rdis://:{SECRET}@a"]}}, 'PRECHECK["targets"][0]'),
        ({"PRECHECK": {"options": {"db": {"urgency": "high"}}}}, "strong"),
        ({"PRECHECK": {"options": {"db": {"optinal": True}}}}, "optional"),
        (database(HOST="") | {"PRECHECK": {"options": {"db": {"role": "primary"}}}}, "runbook"),
        (database(PORT="many"), 'DATABASES["default"]'),
        (cache(REDIS, f"redis://app:{SECRET}/x@a"), 'CACHES["default"]'),
        (broker(f"amqp://app:12/{SECRET}@a//"), "%2F"),
        (broker(f"redis://:#{SECRET}@a/0"), "%23"),
        ({"PRECHECK": {"limits": {"default": CallLimits()}}}, "use one of db, cache, broker"),
        (cache(REDIS, ""), 'CACHES["default"]'),
    ],
)
def test_errors(values: Settings, message: str) -> None:
    """An error names the place or the choices, but no password."""
    with pytest.raises(UsageError) as caught:
        read(values)
    assert message in str(caught.value)
    assert SECRET not in str(caught.value)


@pytest.mark.slow
@given(st.text(st.characters(codec="utf-8", exclude_characters="\0"), min_size=1))
@example("a b:1 #$(X)env(X)%2F+&,)@?c=://(")
def test_credentials_of_sentinels(password: str) -> None:
    """The credentials in SENTINEL_KWARGS reach the target unchanged, apart from the primary's."""
    own = {"username": "watcher", "password": password}
    hosts, url = [("a", 1), ("b", 2)], f"redis://:{SECRET}@main"
    config = cache(DJANGO_REDIS, url, SENTINELS=hosts, SENTINEL_KWARGS=own)["CACHES"]["default"]
    first, _ = leaves(
        Builder(Variables({}), probed=False).from_connection(cache_connections(config)[0], {})
    )
    assert (first.password.reveal(), first[SENTINEL_PASSWORD]) == (SECRET, password)
    assert str(first).endswith("#sentinel-user=watcher#sentinel-password=***")


@pytest.mark.parametrize(
    ("values", "reason"),
    [
        (cache(REDIS, "rediss://a", ssl_ca_path="/certs"), "ssl_ca_path"),
        (cache(REDIS, "rediss://a", ssl_min_version=ssl.TLSVersion.TLSv1_3), "ssl_min_version"),
        (
            cache(DJANGO_REDIS, "redis://m", SENTINELS=[("a", 1)], SENTINEL_KWARGS={"ssl": True}),
            "sentinels does not support ssl",
        ),
        (broker("amqp://a?ssl=1"), "does not support ssl"),
        (broker("amqp://a", USE_SSL={"ciphers": "HIGH"}), "ciphers"),
    ],
)
def test_unsupported_demands(values: Settings, reason: str) -> None:
    """A security setting that no probe honours is an error, so the command cannot succeed."""
    with pytest.raises(UsageError, match=reason):
        read({**database(), **values})

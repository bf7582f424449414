"""The connections for the entries of CACHES, and for Celery's broker."""

import os
import re
import ssl
import sys
from collections.abc import Collection, Mapping
from typing import Any
from urllib.parse import urlsplit

from django.conf import settings
from django.utils.module_loading import import_string

from service_precheck.catalogue.lookup import default_port
from service_precheck.connections.connection import Connection, Failover, Parts
from service_precheck.connections.demands import Demands, Tls, may_demand
from service_precheck.connections.formats import url
from service_precheck.connections.formats.credentials import UNENCODED
from service_precheck.connections.hosts import LOCALHOST, Host, read_host
from service_precheck.connections.kinds import Format, kind_of
from service_precheck.connections.text import Text
from service_precheck.core.errors import UsageError
from service_precheck.core.secrets import Password

LOCAL_CACHES = {"LocMemCache", "DummyCache"}
REDIS_TLS = (
    "ssl",
    "ssl_cert_reqs",
    "ssl_check_hostname",
    "ssl_ca_certs",
    "ssl_certfile",
    "ssl_keyfile",
)
# Only redis-py understands these parameters.
REDIS_OPAQUE = ("credential_provider", "ssl_password")
AMQP_TLS = ("ca_certs", "cert_reqs", "certfile", "keyfile", "server_hostname")


class Unsupported(Exception):
    """Raised for a backend that we cannot check. The text is the reason, without any secret."""


class UnsupportedDemand(Unsupported):
    """Raised for a security setting that the probe cannot honour. The user must decide."""


def cache_connections(config: Mapping[str, Any]) -> list[Connection]:
    """Return each server of a cache, or none if it is local. Raises Unsupported."""
    classes = {base.__name__ for base in import_string(config["BACKEND"]).__mro__}
    location, options = config.get("LOCATION", ""), config.get("OPTIONS") or {}
    if classes & LOCAL_CACHES:
        return []
    if "BaseMemcachedCache" in classes:
        if options.get("username") or options.get("tls_context"):
            raise Unsupported(
                "the probe for memcached supports neither credentials nor tls_context"
            )
        return [_memcached(server) for server in _split(location, "[;,]")]
    if "RedisCache" not in classes:
        raise Unsupported(f"there is no probe for {config['BACKEND']}")
    # django-redis has the same options as Django, but in capitals.
    options = {key.lower(): value for key, value in options.items()}
    options |= options.get("connection_pool_kwargs", {})
    urls = [_parts(text) for text in _split(location, r"[;,]\s*(?=\w+://)")]
    if sentinels := options.get("sentinels"):
        # The URL has the name of the primary in place of a host.
        options["master_name"] = _host(urls[0]).name
        hosts = tuple(read_host(host, str(port)) for host, port in sentinels)
        return [_redis(urls[0], options, hosts)]
    return [_redis(parts, options) for parts in urls]


def broker_connections() -> list[Connection]:
    """Return each of Celery's alternative brokers. Raises Unsupported."""
    if _celery_setting("TASK_ALWAYS_EAGER") or _celery_setting("ALWAYS_EAGER"):
        return []
    if urls := os.environ.get("CELERY_BROKER_URL") or _celery_setting("BROKER_URL"):
        return [
            _broker(_parts(text)) for text in _split(urls, ";") if not text.startswith("memory:")
        ]
    if "celery" in sys.modules:
        raise Unsupported("the project imports Celery, but CELERY_BROKER_URL is not set")
    return []


def _celery_setting(name: str) -> Any:  # noqa: ANN401 a setting can have any type
    return getattr(settings, f"CELERY_{name}", None) or getattr(settings, name, None)


def _split(locations: str | list[str], separator: str) -> list[str]:
    parts = re.split(separator, locations) if isinstance(locations, str) else locations
    if found := [part.strip() for part in parts if part.strip()]:
        return found
    raise ValueError("there is no location")


def _broker(parts: Parts) -> Connection:
    scheme, use_ssl = parts.kind.scheme, _celery_setting("BROKER_USE_SSL")
    tls = use_ssl if isinstance(use_ssl, dict) else {}
    user, password = _celery_setting("BROKER_USER"), _celery_setting("BROKER_PASSWORD")
    if parts.kind.service == "redis":
        has_tls_options = use_ssl or any(name.startswith("ssl_") for name, _ in parts.parameters)
        options = {"username": user, "password": password, "ssl": has_tls_options}
        # Without any TLS options, Celery does not check the certificate of Redis.
        options |= tls if has_tls_options else {"ssl_cert_reqs": None}
        options |= _celery_setting("BROKER_TRANSPORT_OPTIONS") or {}
        return _redis(parts, options, (_host(parts),) if scheme == "sentinel" else ())
    if parts.kind.service != "amqp" or parts.kind.driver not in ("", "kombu"):
        raise Unsupported("there are probes only for brokers with AMQP or Redis")
    if _celery_setting("BROKER_LOGIN_METHOD") not in (None, "PLAIN", "AMQPLAIN"):
        raise Unsupported("the broker's login method does not use a password")
    _reject_demands(dict(parts.parameters), "AMQP")
    if others := [key for key in tls if tls[key] and key not in AMQP_TLS]:
        raise UnsupportedDemand(f"the probe for AMQP does not support {others[0]}")
    vhost = parts.database or _celery_setting("BROKER_VHOST") or "/"
    connection = Connection(
        "amqp",
        (_host(parts),),
        user=parts.user or user or "guest",
        password=_password(parts, password or "guest"),
        database="" if vhost == "/" else vhost,
    )
    if not use_ssl and scheme != "amqps":
        return connection
    demands = Demands(
        Tls.ENCRYPTED if tls.get("cert_reqs") == ssl.CERT_NONE else Tls.VERIFIED,
        ca=_text(tls, "ca_certs"),
        server_name=_text(tls, "server_hostname"),
        cert=_text(tls, "certfile"),
        key=_text(tls, "keyfile"),
    )
    return connection._replace(scheme="amqps", demands=demands)


def _redis(
    parts: Parts, options: Mapping[str, Any], sentinels: tuple[Host, ...] = ()
) -> Connection:
    """Merge a URL with the arguments for redis-py. As there, the URL takes precedence."""
    # The first value of a parameter counts.
    in_url = {name: value for name, value in reversed(parts.parameters) if value}
    given = {**options, **in_url}
    if opaque := [key for key in REDIS_OPAQUE if given.get(key)]:
        raise Unsupported(f"the probe for Redis does not support {opaque[0]}")
    _reject_demands(given, "Redis", known=REDIS_TLS)
    kind = parts.kind
    is_socket = kind.scheme == "unix" or (kind.scheme, kind.driver) == ("redis", "socket")
    if not is_socket and (kind.service != "redis" or kind.driver):
        raise Unsupported("its location does not start with redis://, rediss:// or unix://")
    connection = Connection(
        "redis",
        (LOCALHOST,),
        Failover.ANY,
        user=parts.user or _text(given, "username"),
        password=_password(parts, given.get("password")),
        database=_text(given, "db") or _text(given, "virtual_host") or "0",
    )
    if is_socket:
        return connection._replace(socket=f"/{parts.database}")
    database = in_url.get("db") or parts.database.strip("/") or connection.database
    connection = connection._replace(hosts=(_host(parts),), database=database)
    given["ssl"] = bool(kind.scheme == "rediss" or given.get("ssl") or _has_tls_class(given))
    if given["ssl"]:
        connection = connection._replace(scheme="rediss", demands=_redis_demands(given))
    if not sentinels:
        return connection
    own = given.get("sentinel_kwargs") or {}
    # The probe uses the same TLS settings for the sentinels and the primary.
    _reject_demands(own, "sentinels", known=[key for key in own if own[key] == given.get(key)])
    return connection._replace(
        hosts=tuple(host.or_port(default_port("sentinel")) for host in sentinels),
        is_sentinel=True,
        primary_name=given["master_name"],
        sentinel_user=_text(own, "username"),
        sentinel_password=Password(_text(own, "password")),
    )


def _redis_demands(given: Mapping[str, Any]) -> Demands:
    tls, ca = Tls.VERIFIED, _text(given, "ssl_ca_certs")
    if str(given.get("ssl_cert_reqs", "required") or "none").lower().endswith("none"):
        tls = Tls.ENCRYPTED
    elif str(given.get("ssl_check_hostname")).lower() == "false":
        if not ca:
            raise Unsupported("without ssl_ca_certs, the probe checks the certificate's name")
        tls = Tls.VERIFIED_CA
    return Demands(tls, ca, cert=_text(given, "ssl_certfile"), key=_text(given, "ssl_keyfile"))


def _has_tls_class(options: Mapping[str, Any]) -> bool:
    """Return True if redis-py's `connection_class` is `SSLConnection`, or derives from it."""
    chosen = options.get("connection_class")
    return "SSLConnection" in str(getattr(chosen, "__mro__", chosen))


def _reject_demands(options: Mapping[str, Any], service: str, known: Collection[str] = ()) -> None:
    """Raise UnsupportedDemand if an option that is not `known` may demand security."""
    for key, value in options.items():
        if key not in known and may_demand(key, value):
            raise UnsupportedDemand(f"the probe for {service} does not support {key}")


def _memcached(server: str) -> Connection:
    if server.startswith(("unix:", "/")):
        return Connection("unix", (), socket=server.removeprefix("unix:"))
    return Connection("memcached", (read_host(server),))


def _parts(location: str) -> Parts:
    """Split a URL. Raises UsageError if a part of its password might appear elsewhere."""
    kind = kind_of(location)
    if kind.format is not Format.URL:
        return Parts(kind)
    parts = url.split(Text(location)[len(kind.prefix) :], kind)
    if parts.problems:
        raise UsageError(*parts.problems)
    if parts.password and urlsplit(location).password is None:
        # redis-py and kombu use urlsplit, which ends the password at a /, ? or #.
        raise UsageError(UNENCODED)
    return parts


def _host(parts: Parts) -> Host:
    return read_host(",".join(parts.hosts)) if parts.hosts else LOCALHOST


def _text(options: Mapping[str, Any], key: str) -> str:
    """Return an option as text, even if it is a number or a `Path`."""
    return str(options.get(key) or "")


def _password(parts: Parts, default: str | None) -> Password:
    password = parts.password or Password(default or "")
    if not password.reveal().isprintable():
        raise Unsupported("its password contains a line break or another control character")
    return password

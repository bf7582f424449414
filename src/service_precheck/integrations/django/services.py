"""Targets for the entries of CACHES, and for Celery's broker."""

from __future__ import annotations

import os
import re
import ssl
import sys
from collections.abc import Collection, Mapping
from typing import Any
from urllib.parse import SplitResult, parse_qsl, quote, unquote, urlencode, urlsplit

from django.conf import settings
from django.utils.module_loading import import_string

from service_precheck.catalogue.lookup import default_port, target_at
from service_precheck.core.errors import invalid
from service_precheck.targets.drivers.demands import may_demand
from service_precheck.targets.drivers.driver_urls import with_port
from service_precheck.targets.schemes import canonical

LOCAL_CACHES = {"LocMemCache", "DummyCache"}
REDIS_FILES = ("ssl_ca_certs", "ssl_certfile", "ssl_keyfile")
REDIS_TLS = ("ssl", "ssl_cert_reqs", "ssl_check_hostname", *REDIS_FILES)
# Only redis-py understands these parameters.
REDIS_OPAQUE = ("credential_provider", "ssl_password")
# Our option for each of py-amqp's.
AMQP_TLS = {
    "ca_certs": "ca",
    "server_hostname": "server-name",
    "certfile": "cert",
    "keyfile": "key",
}


class Unsupported(Exception):
    """Raised for a backend that we cannot check. The text is the reason, without any secret."""


class UnsupportedDemand(Unsupported):
    """Raised for a security setting that the probe cannot honour. The user must decide."""


def cache_urls(config: Mapping[str, Any]) -> list[str]:
    """Return a target for each server of a cache, or none if it is local. Raises Unsupported."""
    classes = {base.__name__ for base in import_string(config["BACKEND"]).__mro__}
    location, options = config.get("LOCATION", ""), config.get("OPTIONS") or {}
    if classes & LOCAL_CACHES:
        return []
    if "BaseMemcachedCache" in classes:
        if options.get("username") or options.get("tls_context"):
            raise Unsupported(
                "the probe for memcached supports neither credentials nor tls_context"
            )
        return [_memcached_url(server) for server in _split(location, "[;,]")]
    if "RedisCache" not in classes:
        raise Unsupported(f"there is no probe for {config['BACKEND']}")
    # django-redis has the same options as Django, but in capitals.
    options = {key.lower(): value for key, value in options.items()}
    options |= options.get("connection_pool_kwargs", {})
    urls = _split(location, r"[;,]\s*(?=\w+://)")
    if sentinels := options.get("sentinels"):
        hosts = ",".join(with_port(host, str(port)) for host, port in sentinels)
        return [_redis_url(urls[0], options | {"master_name": urlsplit(urls[0]).hostname}, hosts)]
    return [_redis_url(url, options) for url in urls]


def broker_urls() -> list[str]:
    """Return a target for each of Celery's alternative brokers. Raises Unsupported."""
    if _celery_setting("TASK_ALWAYS_EAGER") or _celery_setting("ALWAYS_EAGER"):
        return []
    if urls := os.environ.get("CELERY_BROKER_URL") or _celery_setting("BROKER_URL"):
        return [_broker_url(url) for url in _split(urls, ";") if not url.startswith("memory:")]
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


def _broker_url(url: str) -> str:
    parts, use_ssl = _parts(url), _celery_setting("BROKER_USE_SSL")
    tls = use_ssl if isinstance(use_ssl, dict) else {}
    user, password = _celery_setting("BROKER_USER"), _celery_setting("BROKER_PASSWORD")
    if parts.scheme in ("redis", "rediss", "redis+socket", "sentinel"):
        has_tls_options = use_ssl or "ssl_" in parts.query
        options = {"username": user, "password": password, "ssl": has_tls_options}
        # Without any TLS options, Celery does not check the certificate of Redis.
        options |= tls if has_tls_options else {"ssl_cert_reqs": None}
        options |= _celery_setting("BROKER_TRANSPORT_OPTIONS") or {}
        return _redis_url(url, options, _host(url) if parts.scheme == "sentinel" else "")
    if canonical(parts.scheme) not in ("amqp", "amqps"):
        raise Unsupported("there are probes only for brokers with AMQP or Redis")
    if _celery_setting("BROKER_LOGIN_METHOD") not in (None, "PLAIN", "AMQPLAIN"):
        raise Unsupported("the broker's login method does not use a password")
    _reject_demands(dict(parse_qsl(parts.query)), "AMQP")
    if others := [key for key in tls if tls[key] and key not in (*AMQP_TLS, "cert_reqs")]:
        raise UnsupportedDemand(f"the probe for AMQP does not support {others[0]}")
    vhost = unquote(parts.path[1:]) or _celery_setting("BROKER_VHOST") or ""
    credentials = _credentials(url, user or "guest", password or "guest")
    address = f"{credentials}{_host(url)}/{quote(vhost, safe='')}"
    if not use_ssl and parts.scheme != "amqps":
        return f"amqp://{address}"
    files = {ours: tls[key] for key, ours in AMQP_TLS.items() if tls.get(key)}
    if tls.get("cert_reqs") == ssl.CERT_NONE:
        files.pop("ca", None)
        address += "#insecure"
    return f"amqps://{address}" + "".join(f"#{key}={quote(str(files[key]))}" for key in files)


def _redis_url(url: str, options: Mapping[str, Any], sentinels: str = "") -> str:
    """Merge a URL with the arguments for redis-py. As there, the URL takes precedence."""
    parts = _parts(url)
    given = {**options, **dict(parse_qsl(parts.query))}
    if opaque := [key for key in REDIS_OPAQUE if given.get(key)]:
        raise Unsupported(f"the probe for Redis does not support {opaque[0]}")
    _reject_demands(given, "Redis", known=REDIS_TLS)
    if _has_tls_class(given):
        given["ssl"] = True
    credentials = _credentials(url, given.get("username"), given.get("password"))
    database = given.get("db") or given.get("virtual_host") or 0
    if parts.scheme in ("unix", "redis+socket"):
        return f"redis+socket://{credentials}{parts.path}?db={database}"
    if parts.scheme not in ("redis", "rediss", "sentinel"):
        raise Unsupported("its location does not start with redis://, rediss:// or unix://")
    scheme = "rediss" if parts.scheme == "rediss" or given.get("ssl") else "redis"
    query = {"db": dict(parse_qsl(parts.query)).get("db") or parts.path.strip("/") or database}
    if scheme == "rediss":
        query |= {key: given[key] for key in REDIS_FILES if given.get(key)}
        query["ssl_cert_reqs"] = given.get("ssl_cert_reqs", "required") or "none"
        verifies = not str(query["ssl_cert_reqs"]).lower().endswith("none")
        if verifies and str(given.get("ssl_check_hostname")).lower() == "false":
            if "ssl_ca_certs" not in query:
                raise Unsupported("without ssl_ca_certs, the probe checks the certificate's name")
            query["ssl_check_hostname"] = "false"
    if sentinels:
        own = given.get("sentinel_kwargs") or {}
        # The probe uses the same TLS settings for the sentinels and the primary.
        shared = {**given, "ssl": scheme == "rediss"}
        _reject_demands(own, "sentinels", known=[key for key in own if own[key] == shared.get(key)])
        query |= {f"sentinel_{key}": own[key] for key in ("username", "password") if own.get(key)}
        scheme += "+sentinel"
        query["master_name"] = given["master_name"]
    return f"{scheme}://{credentials}{sentinels or _host(url)}?{urlencode(query)}"


def _has_tls_class(options: Mapping[str, Any]) -> bool:
    """Return True if redis-py's `connection_class` is `SSLConnection`, or derives from it."""
    chosen = options.get("connection_class")
    return "SSLConnection" in str(getattr(chosen, "__mro__", chosen))


def _reject_demands(options: Mapping[str, Any], service: str, known: Collection[str] = ()) -> None:
    """Raise UnsupportedDemand if an option that is not `known` may demand security."""
    for key, value in options.items():
        if key not in known and may_demand(key, value):
            raise UnsupportedDemand(f"the probe for {service} does not support {key}")


def _memcached_url(server: str) -> str:
    if server.startswith(("unix:", "/")):
        return f"unix://{quote(server.removeprefix('unix:'))}"
    address = with_port(server, str(default_port("memcached")))
    return target_at("memcached", address)


def _parts(url: str) -> SplitResult:
    """Split a URL. Raises UsageError if a part of its password would appear elsewhere."""
    parts = urlsplit(url)
    if parts.netloc and "@" in parts.path + parts.query.partition("=")[0] + parts.fragment:
        advice = "in a password, write / as %2F, ? as %3F, # as %23 and @ as %40"
        raise invalid("the URL contains an @ after its host", advice)
    return parts


def _host(url: str) -> str:
    parts = _parts(url)
    return with_port(parts.hostname or "localhost", str(parts.port or ""))


def _credentials(url: str, default_user: str | None, default_password: str | None) -> str:
    """Return `USER:PASSWORD@` or "". It is encoded, so that no character counts as our syntax."""
    user = quote(unquote(_parts(url).username or "") or default_user or "", safe="")
    password = quote(unquote(_parts(url).password or "") or default_password or "", safe="")
    if not unquote(password).isprintable():
        raise Unsupported("its password contains a line break or another control character")
    return f"{user}:{password}@" if user or password else ""

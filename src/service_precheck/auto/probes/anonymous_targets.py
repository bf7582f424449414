"""Derive the target that checks the same server without credentials."""

from urllib.parse import urlencode

from service_precheck.catalogue.lookup import scheme_over_tls, service_named
from service_precheck.targets import schemes
from service_precheck.targets.options.security import INSECURE, cert_key_option, wants_tls
from service_precheck.targets.requirements import ABOUT_WRITES
from service_precheck.targets.target import Target

# A probe without credentials needs these options, too.
_WAY_TO_SERVER = (
    *("attempt-timeout", "cert", "prefix", "proxy", "server-name", "srv", "unix-socket"),
    *("sslcert", "sslkey", "tls-first"),
)


def without_credentials(target: Target) -> Target:
    """Return a target that neither logs in, nor checks the certificate, nor asks about writes."""
    kept = (*_WAY_TO_SERVER, cert_key_option(target).name)
    given = tuple(pair for pair in target.given if pair[0] in kept)
    anonymous = Target(
        target.scheme,
        host=target.host,
        port=target.port,
        more=target.more,
        path="/",
        query=urlencode([pair for pair in target.parameters if pair[0] == "srvServiceName"]),
        given=given,
        settings=target.settings,
        tls_settings=target.tls_settings,
        must=target.must - ABOUT_WRITES,
    )
    return anonymous.with_default(INSECURE, wants_tls(target))


def over_tls(target: Target) -> Target:
    """Return the guess for the same server if it turns out to start with a TLS handshake."""
    # The probes of PostgreSQL, MySQL and NATS would begin in plain text, even with `#tls`.
    service = service_named(target.scheme.name)
    negotiates = service is None or service.negotiates_tls or target.scheme.option("tls-first")
    scheme = schemes.built_in("tls" if negotiates else scheme_over_tls(target.scheme.name))
    assert scheme
    path = "" if negotiates else "/"
    secure = Target(scheme, host=target.host, port=target.port, path=path, must=target.must)
    return secure.with_option(INSECURE, True)

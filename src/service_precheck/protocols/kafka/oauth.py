"""Get access tokens for a client's credentials (RFC 6749 section 4.4), and cache them."""

from contextlib import suppress
from copy import copy
from urllib.parse import quote_plus, urlencode

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import keep_secret, printable
from service_precheck.formats import json
from service_precheck.net import basic_auth, http1
from service_precheck.net.attempt import Attempt
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.probing import connections
from service_precheck.system import clock
from service_precheck.system.files import MAX_SECRET_BYTES
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.target import Target

from .options import AUDIENCE, SCOPE, TOKEN_CA, TOKEN_URL
from .token_url import endpoint
from .tokens import Token, TokenCache

DEFAULT_LIFETIME_SECONDS = 300
RENEW_AFTER = 0.8  # of a token's lifetime, as in Kafka's Java client
_FORM_TYPE = "application/x-www-form-urlencoded"
# The usual hints name options that apply only to the brokers.
_HINTS: dict[Cause | None, str] = {
    Cause.TLS_UNTRUSTED: "if you trust its issuer, add #token-ca=PATH",
    Cause.TLS_NAME: "use a name from the certificate in #token-url=",
    Cause.TLS_CLIENT_CERT: "let another program get the token, and use #token-file=PATH",
}


def access_token(target: Target, attempt: Attempt, client: tuple[str, str]) -> str:
    """Return the cached token for a client's ID and secret, or a new one. Raises NotReady."""
    basic = basic_auth.basic(*map(quote_plus, client))
    cache = attempt.state(TokenCache)
    token = cache.token
    if token is None or token.authorization != basic or clock.monotonic() >= token.expiry:
        token = _request(target, attempt, basic)
    elif clock.monotonic() >= token.renewal:
        # The old token still works. So leave time for the brokers, and retry only rarely.
        token.renewal = (clock.monotonic() + token.expiry) / 2
        with suppress(NotReady):
            token = _request(target, attempt.share(2), basic)
    cache.token = token
    # Each attempt masks the token again, because old secrets are forgotten.
    return keep_secret(token.value)


def _request(target: Target, attempt: Attempt, authorization: str) -> Token:
    """Get a new token. `authorization` is the header Authorization. Raises NotReady."""
    url = endpoint(target[TOKEN_URL])
    scope, audience = " ".join(target[SCOPE]), target[AUDIENCE]
    form = {"grant_type": "client_credentials", "scope": scope, "audience": audience}
    body = urlencode({name: value for name, value in form.items() if value}).encode()
    headers = [*url.headers, ("Authorization", authorization), ("Content-Type", _FORM_TYPE)]
    # This connection must not count as a sign that a broker exists.
    attempt = copy(attempt)
    attempt.started, attempt.accepted = clock.monotonic(), []
    proxy = target[PROXY]
    try:
        with connections.connect_by_proxy(
            proxy, url.host, url.port, attempt, scheme=url.scheme
        ) as stream:
            if url.scheme == "https":
                stream.upgrade(TlsSettings(ca=target[TOKEN_CA]), url.host)
            value, lifetime = _read(http1.request(stream, "POST", url.path, headers, body=body))
    except NotReady as error:
        verdict = error.verdict
        seen = f"no token from {url}: {verdict.seen}"
        hint = _HINTS.get(verdict.cause, verdict.hint) or "check #token-url= and its server"
        raise NotReady(verdict.replace(seen=seen, hint=hint, inconclusive=True)) from error
    return Token(
        value, authorization, attempt.started + RENEW_AFTER * lifetime, attempt.started + lifetime
    )


def _read(response: http1.Response) -> tuple[str, float]:
    """Return the token in a response, and its lifetime in seconds. Raises NotReady."""
    body, _ = response.read_body(MAX_SECRET_BYTES)
    match response.status, json.parse_object(body):
        case 200, {"access_token": str(token), **rest} if token:
            lifetime = str(rest.get("expires_in")).partition(".")[0]
            return token, float(lifetime) if lifetime.isdecimal() else DEFAULT_LIFETIME_SECONDS
        case 400 | 401 | 403, {"error": str(code), **rest}:
            reason = printable(f"{code} ({rest.get('error_description', response)})", 300)
            hint = "check the client's ID (#user=), its secret, #scope= and #audience="
            raise blocked(Cause.AUTH_REFUSED, f"it refused the client: {reason}", hint)
    cause = http1.cause_of(response.status, logged_in=True) or Cause.UNEXPECTED_STATUS
    raise response.blocked(cause, f"it returned {response} without a token")

"""Keep the monitor from logging in where refusals can lock the account, unless it has `#login`."""

from service_precheck.discovery.logins.connection import Server
from service_precheck.targets.inference import Check
from service_precheck.targets.target import Target

from .anonymous_targets import without_credentials
from .warnings import explained

NO_LOGIN = explained(
    "refused logins can lock the account", "to log in, write auto#login", is_certain=True
)
# These servers lock no account on their own. PostgreSQL's probe also refuses to send clear text,
# which the server may pass to a directory.
_NEVER_LOCKING = ("postgresql", "redis", "rediss", "mongodb")


def always_risks_account(server: Server) -> bool:
    """Return True if each product that may be at a server can lock the account."""
    return all(
        connection.scheme not in _NEVER_LOCKING or connection.mechanism == "PLAIN"
        for connection in server.connections
    )


def sparing(target: Target) -> Target:
    """Return a target that cannot lock an account, even if it is only one of several products."""
    assert target.inference
    if target.scheme.name in _NEVER_LOCKING:
        return target.replace(inference=target.inference._replace(spares_account=True))
    if target.inference.check is Check.ANSWER:
        return target
    inference = target.inference._replace(check=Check.ANSWER, no_login=NO_LOGIN)
    return without_credentials(target).replace(inference=inference)

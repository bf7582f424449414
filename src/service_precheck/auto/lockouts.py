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
# MySQL can lock one. But it counts each probe without credentials as a failed login, for which
# fail2ban bans the application's address.
_SAFER_WITH_LOGIN = (*_NEVER_LOCKING, "mysql")


def always_risks_account(server: Server) -> bool:
    """Return True if no product that may be at a server should get the monitor's login."""
    return all(
        connection.scheme not in _SAFER_WITH_LOGIN or connection.mechanism == "PLAIN"
        for connection in server.connections
    )


def sparing(target: Target) -> Target:
    """Return a target that spares the account, even if it is only one of several products."""
    assert target.inference
    if target.scheme.name in _SAFER_WITH_LOGIN:
        return target.replace(inference=target.inference._replace(spares_account=True))
    if target.inference.check is Check.ANSWER:
        return target
    inference = target.inference._replace(check=Check.ANSWER, no_login=NO_LOGIN)
    return without_credentials(target).replace(inference=inference)

"""The options that say when a server is ready, and that code outside its protocol reads."""

from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.targets.option import Option
from service_precheck.targets.values import DURATION, FLAG, LINE, NUMBER, TEXT, choice

DATABASE = Option(
    "database", LINE, "the database to use instead of the one in the URL or in the settings", ""
)
ROLE = Option(
    "role",
    choice("primary", "replica"),
    "primary: the server takes writes; replica: it is a standby that serves reads",
    "",
)
MAX_LAG = Option(
    "max-lag", DURATION, "how far a standby may be behind its primary; a primary always passes"
)
LINK = Option(
    "link",
    FLAG,
    "the server is a replica with a complete copy of the data and a working link to its primary",
    False,
)
SENTINEL = Option(
    "sentinel",
    TEXT,
    "use the host as a sentinel, and check the primary that it watches under this name",
    "",
)
IS_SENTINEL = Option(
    "is-sentinel", FLAG, "the host must be a sentinel; sentinel:// does the same", False
)
SRV = Option(
    "srv",
    FLAG,
    "find the hosts in the SRV record of this name; mongodb+srv:// does the same",
    False,
)
MIN_MEMBERS = Option("min-members", NUMBER, "the minimum number of primary and secondary members")
BROKERS = Option(
    "brokers",
    NUMBER,
    "the minimum number of brokers that must answer at their advertised addresses",
)
VOTERS = Option(
    "voters", NUMBER, "how many voters (leaders and followers) of one ensemble must serve"
)
MIN = Option("min", NUMBER, "how many endpoints or selected objects must be ready")
ABSENT = Option("absent", FLAG, "ready when the object is gone", False)
SETTLE = Option("settle", DURATION, "how long a new connection must stay open")


def creatable(missing: Verdict) -> NotReady:
    """Return the exception for a missing database that the user has the privilege to create."""
    seen = f"{missing.seen}, but the user may create it"
    return NotReady(missing.replace(seen=seen, client_may_fix=True))


def missing_database_hint(built_in: str) -> str:
    """Return the hint for a missing database. Every server has the database `built_in`."""
    return (
        "check its name, and the job that creates it; if the application creates it, "
        f"add #database={built_in}"
    )

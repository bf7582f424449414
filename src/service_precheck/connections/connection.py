"""The records of the readers: the `Parts` of a string, and the `Connection` that these mean."""

from enum import Enum, auto
from typing import NamedTuple

from service_precheck.core.errors import ErrorKind, InvalidInput
from service_precheck.core.secrets import NO_PASSWORD, Password

from .demands import Demands
from .hosts import Host
from .kinds import Kind


class Parts(NamedTuple):
    """The decoded pieces of a string, before anybody has interpreted its parameters.

    hosts: each as it is written, with or without a port.
    database: the path of a URL, without the slash before it.
    segments: the parts of this path between its slashes. An encoded slash does not end one.
    parameters: the names and values in their order. A name may be repeated.
    mode: the word between the scheme and the hosts, as in `jdbc:mysql:replication://`.
    problems: the errors that leave no doubt about the hosts.
    """

    kind: Kind
    hosts: tuple[str, ...] = ()
    user: str = ""
    password: Password = NO_PASSWORD
    database: str = ""
    segments: tuple[str, ...] = ()
    parameters: tuple[tuple[str, str], ...] = ()
    mode: str = ""
    problems: tuple[InvalidInput, ...] = ()
    notes: tuple[str, ...] = ()

    def __repr__(self) -> str:
        return f"Parts({self.kind!r}, ...)"


class Failover(Enum):
    """Which of several hosts a client needs."""

    # The client finds the whole cluster through any of them, so one probe gets them all.
    CLUSTER = auto()
    ANY = auto()
    # The first one is the source, and the client also needs one of its replicas.
    FIRST_AND_ANY = auto()


class Remedy(Enum):
    """What the user can supply in place of a setting that the gate does not support."""

    CA = auto()
    CERT = auto()
    KEY = auto()
    TLS = auto()
    # Any option that chooses the mode of TLS
    TLS_MODE = auto()
    USER = auto()
    PASSWORD = auto()
    DATABASE = auto()
    PRIMARY = auto()
    # The name of one setting, in place of `auto`
    SETTING = auto()


class Unsupported(NamedTuple):
    """A setting that is invalid, or that the gate cannot honour `unless` the user helps.

    is_doubt: True if it only leaves unclear who may receive the password. The gate can then still
        check the server without credentials.
    """

    error: InvalidInput
    unless: Remedy | None = None
    is_doubt: bool = False


def doubt(problem: str, unless: Remedy | None = None) -> Unsupported:
    """Return a reason to send no password. The problem names settings, but quotes no value."""
    return Unsupported(InvalidInput(problem, kind=ErrorKind.CREDENTIALS), unless, is_doubt=True)


class Sources(NamedTuple):
    """The names of the settings that have supplied the fields of a connection.

    address: the setting with the hosts, followed by those for the port and the protocol.
    password: it is set even if that setting is empty.
    empty_password: the setting that would have the password, if it is empty.
    """

    address: tuple[str, ...] = ()
    user: str = ""
    password: str = ""
    database: str = ""
    others: tuple[str, ...] = ()
    tls: tuple[str, ...] = ()
    empty_password: str = ""

    @property
    def names(self) -> tuple[str, ...]:
        """Each of the names once."""
        names = (*self.address, self.user, self.password, self.database, *self.others, *self.tls)
        return tuple(dict.fromkeys(filter(None, names)))


class Unknown(NamedTuple):
    """A parameter that the gate does not know.

    If a password contains an `&`, its end looks like further parameters. Messages must not name
    these, so they have `may_be_secret`.
    """

    name: str
    value: str
    may_be_secret: bool

    def __repr__(self) -> str:
        return f"Unknown({'***' if self.may_be_secret else self.name})"


class Connection(NamedTuple):
    """What a URL or a connection string says. Texts are decoded, and "" if they are missing."""

    # Such as `postgresql`, `rediss` or `mssql+pymssql`. It is "" if the string does not show one.
    scheme: str
    hosts: tuple[Host, ...]
    failover: Failover = Failover.CLUSTER
    # The path of a Unix socket. The host is then `localhost`.
    socket: str = ""

    user: str = ""
    password: Password = NO_PASSWORD
    # What the driver takes if nobody names a user or a password.
    default_user: str = ""
    default_password: Password = NO_PASSWORD
    password_variable: str = ""
    password_file: str = ""
    demands: Demands = Demands()

    # A database, a virtual host or an index.
    database: str = ""
    # The rest of a URL that the server or the probe interprets, still percent-encoded.
    path: str = ""
    query: str = ""

    # PostgreSQL and MySQL
    role: str = ""
    session_options: str = ""
    search_path: str = ""
    migration_table: str = ""
    creates_database: bool = False
    # MongoDB
    is_srv: bool = False
    srv_service: str = ""
    mechanism: str = ""
    # Redis: whether the hosts are sentinels, the name of their primary, and their own login
    is_sentinel: bool = False
    primary_name: str = ""
    sentinel_user: str = ""
    sentinel_password: Password = NO_PASSWORD
    # AMQP: the parts of a path whose vhost depends on the driver. Together, they are `database`.
    segments: tuple[str, ...] = ()
    # Elasticsearch
    prefix: str = ""

    # Only discovery sets these. `is_inferred` means that no driver's string names the protocol.
    sources: Sources = Sources()
    is_inferred: bool = False

    # The gate must not log in while one of these remains.
    unsupported: tuple[Unsupported, ...] = ()
    unknown: tuple[Unknown, ...] = ()
    # Sentences for the start of the log.
    notes: tuple[str, ...] = ()

    def __repr__(self) -> str:
        """Show no further field, because a user or a query may be a token."""
        return f"Connection({self.scheme!r}, {self.hosts!r}, ...)"

"""The types of the catalogue's rows.

They are named tuples, because every run loads them, and a dataclass takes longer to define.
"""

from enum import StrEnum
from typing import NamedTuple

# With fewer members, a majority is all of them.
MIN_QUORUM_SIZE = 3


class Category(StrEnum):
    """What a server is for."""

    DATABASE = "database"
    QUEUE = "queue"
    CACHE = "cache"
    COORDINATION = "coordination"
    TELEMETRY = "telemetry"
    SERVICE = "service"

    @property
    def is_store(self) -> bool:
        """True for databases, queues, caches and coordination services."""
        return self not in (Category.TELEMETRY, Category.SERVICE)


class TlsScheme(NamedTuple):
    """A second scheme for a service over TLS. It has a `port` if the default port differs."""

    name: str
    port: int | None = None
    aliases: tuple[str, ...] = ()


class UrlReader(NamedTuple):
    """A module under `protocols` that reads the URLs of drivers with these schemes."""

    module: str
    schemes: tuple[str, ...]


class Substitute(NamedTuple):
    """The target that proves the most about a URL for whose scheme we have no probe.

    The braces in `form` stand for the URL's host and port, and `port` is the default. Without a
    `port`, they stand only for the host.
    """

    scheme: str
    form: str
    port: int | None = None


class NativePorts(NamedTuple):
    """The ports of a server's own protocol, if its probe uses the ports `http` and `https`."""

    product: str
    ports: tuple[int, ...]
    http: int
    https: int


class LoginRules(NamedTuple):
    """What the commands of the stack must know to write a target that can become ready.

    is_shared: True if a server's settings can confirm the application's login for the gate.
    is_optional: True if the probe can be ready without a login, even if the server requires one.
    signs: a pattern for the settings with which a server requires a login. It applies to all
        services, so it must be unambiguous.
    refusing_options: a pattern for further options with which only this server refuses the probe.
        Case matters.
    open_signs: if servers require a login by default, a pattern for the settings that end this.
    open_images: the images that require none despite this default, unless they mount a file.
    logins_in_config_file: False if a configuration file that we cannot see rarely has a login.
    password_directive: the option or directive whose value replaces all other passwords.
    one_session_settings: a pattern for the names of settings that allow each user one session.

    built_in_user: the user that every server has.
    user_is_optional: True if a password without a user is for the built-in user.
    users_replace_built_in: True if the usual image removes that user when it creates another.
    users_belong_to_databases: True if a login must name the database that defines its user.

    built_in_databases: the paths that every server accepts, without the slash.
    only_database_variable: a server's variable whose value replaces these databases.
    has_databases: False if the server has neither databases nor virtual hosts.
    databases_are_numbered: True if nobody needs to create a database.
    database_defaults_to_user: True if a login without a database uses the one with its name.
    database_needs_login: True if only a probe with a user can check a database.
    is_sql: True if applications often create their users and databases with SQL.

    tls_on_same_port: True if a server uses the same port with and without TLS.
    require_is_unverified: True if drivers accept any certificate in the TLS mode `require`.

    reads_libpq_variables: True if variables such as PGSSLMODE apply to its drivers.
    no_key_retrieval: a pattern for the URLs whose drivers do not encrypt a password with a key
        that the server sends.
    cluster_settings: a pattern for the names of settings with which a server is not ready until
        a client has formed its cluster.
    cluster_commands: a pattern for the commands that form or repair such a cluster.
    """

    is_shared: bool = False
    is_optional: bool = False
    signs: str = ""
    refusing_options: str = ""
    open_signs: str = ""
    open_images: tuple[str, ...] = ()
    logins_in_config_file: bool = True
    password_directive: str = ""
    one_session_settings: str = ""

    built_in_user: str | None = None
    user_is_optional: bool = False
    users_replace_built_in: bool = False
    users_belong_to_databases: bool = False

    built_in_databases: tuple[str, ...] = ("",)
    only_database_variable: str = ""
    has_databases: bool = True
    databases_are_numbered: bool = False
    database_defaults_to_user: bool = False
    database_needs_login: bool = False
    is_sql: bool = False

    tls_on_same_port: bool = False
    require_is_unverified: bool = False

    reads_libpq_variables: bool = False
    no_key_retrieval: str = ""
    cluster_settings: str = ""
    cluster_commands: str = ""


class KnownService(NamedTuple):
    """A kind of service, or a general scheme such as `tcp`.

    name: the scheme of its URLs, without TLS.
    probe: the module under `protocols` that has its `SCHEMES`, or "" if there is none.
    aliases: other schemes that the parser accepts. The output shows `name`.
    products: other words for it in the names of images, Services, ports and variables.
    nicknames: schemes that people try. They are too vague to identify a server in a stack.
    ports: the ports that identify it. The first one is the default.
    shared_ports: its ports that unrelated servers use, too. They count only with one of its names.
    native: the ports that applications use, but on which the probe can never be ready.
    urls_name_servers: False if its URLs may be links, or start with a bucket or another name.
    has_other_protocols: True if its other ports may expect TLS, WebSocket or a native protocol.
    port_depends_on_driver: True if drivers disagree about the default port.
    has_pages: True if its own port also serves pages over HTTP.
    has_quorum: True if its cluster serves as long as a majority of the members does.
    login: without these rules, `suggest` checks only the port.
    """

    name: str
    category: Category = Category.SERVICE
    probe: str = ""
    tls: TlsScheme | None = None
    url_reader: UrlReader | None = None
    substitutes: tuple[Substitute, ...] = ()
    aliases: tuple[str, ...] = ()
    products: tuple[str, ...] = ()
    nicknames: tuple[str, ...] = ()
    ports: tuple[int, ...] = ()
    shared_ports: tuple[int, ...] = ()
    native: NativePorts | None = None
    urls_name_servers: bool = True
    has_other_protocols: bool = False
    port_depends_on_driver: bool = False
    has_pages: bool = False
    has_quorum: bool = False
    login: LoginRules | None = None

    @property
    def schemes(self) -> dict[str, tuple[str, ...]]:
        """Its scheme and the one for TLS, each with its aliases."""
        schemes = {self.name: self.aliases}
        if self.tls:
            schemes[self.tls.name] = self.tls.aliases
        return schemes

    @property
    def words(self) -> tuple[str, ...]:
        """All names that identify it: its schemes, their aliases, and its products."""
        words = (self.name, *self.aliases, *self.products)
        if self.tls:
            return (*words, self.tls.name, *self.tls.aliases)
        return words

    @property
    def default_port(self) -> int | None:
        """The usual port without TLS, or None if there is none."""
        ports = self.ports + self.shared_ports
        return ports[0] if ports else None

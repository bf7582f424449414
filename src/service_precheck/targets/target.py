"""A target and its scheme. They share a module, because a scheme's functions take its targets."""

from collections.abc import Callable, Iterable, Iterator
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol, Self, cast

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput
from service_precheck.core.immutable import Immutable
from service_precheck.core.secrets import MAX_UNMASKED_LENGTH, NO_PASSWORD, Password
from service_precheck.core.text import escaped, percent_decoded
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import host_port
from service_precheck.net.attempt import Attempt
from service_precheck.system.extras import Requirement

from .common_options import ATTEMPT_TIMEOUT, COMMON, NAME
from .option import AnyOption, Given, Option, Settable
from .query import masked_query, query_secrets
from .requirements import Must
from .spelling import IN_PATH, quoted, swallows_target, written_userinfo
from .waivers import Waiver

if TYPE_CHECKING:
    from service_precheck.connections.connection import Connection
    from service_precheck.net.stream import Stream

MAX_TARGET_LENGTH = 65_536

# These causes prove that nobody serves at a host: its name does not exist or has no address, or its
# port refuses connections.
NOBODY = (Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES, Cause.REFUSED)


class Form(StrEnum):
    """The form of a target's text after `://`."""

    NAME = "name"
    HOST_PORT = "host:port"
    URL = "url"
    HOSTS = "hosts"  # a URL with one or more hosts
    PATH = "path"
    OBJECT = "object"  # words with slashes between them


class Scheme(NamedTuple):
    """A kind of target, and how to probe it.

    form: what follows `://` in a target.
    probe: makes one attempt. It blocks until the attempt's deadline at most, and returns a verdict
        or raises NotReady.
    watch: replaces `probe` if the server reports changes. It yields a verdict for each change, and
        raises NotReady if it must start again. If it ends, all later attempts use `probe`. The
        deadline limits its requests, but not the waiting.
    check: yields an `InvalidInput` for each error in a target. The parser has already checked the
        value of each option. The shared options for TLS and credentials bring their own checks.
    follow: returns the target with the options that a driver's URL implies, beyond its address, its
        credentials and TLS. Only built-in schemes have readers for such URLs.
    notes: returns sentences about a valid target for the start of the log.
    requires: returns the packages that the probe needs for a target, beyond a plain install.
    proves: what "ready" means.
    not_proves: completes the sentence "It does not prove ...".
    cost: what an attempt costs the server.
    min_interval: the shortest delay after an attempt that reached the server, in seconds, even
        with `--interval`. Set it only if the server needs more than the schedule's 250 ms.
    port: the default port. Without one, a target must have a port. With 0, a driver finds the
        server: the port and the host are optional, and the host may name an instance.
    logins: the supported login methods, by the protocol's own names.
    needs_login: the options that the probe cannot check without a login. `objects` count, too.
    causes: the causes that the probe can report, in addition to those of a connection.
    gone: the causes that prove that the target is gone, which `not(...)` waits for. For a scheme
        with a host, the default is NOBODY. For others, the default is empty, and the parser rejects
        `not(...)`. If a server of the target accepted a connection, the causes in NOBODY prove
        nothing.
    query: the parameters of a URL's query that the scheme reads, except credentials. Their values
        are not secrets.
    plain: for a scheme that always uses TLS, the name of the same scheme without TLS.
    common_name: True if the protocol's usual clients accept a certificate that contains the
        server's name only as its common name (CN). Go's clients and browsers never do.
    databases: True if the path selects one of the server's databases. `quorum` and `atleast` count
        servers, so they reject two members that differ only in their database or credentials.
    token_as_user: True if a user without a password may itself be the secret, as in
        `https://TOKEN@api`. The gate then masks it.
    not_implies: a flag that `not(...)` sets, because the probe could not otherwise prove that
        the target is gone.
    objects: the options that each name an object that must exist. The probe stops at the first
        missing object, so a target in `not(...)` may name only one.
    looks_inside: returns True if a target is about something inside its server in another way than
        through `objects`, for example through its path. In both cases, the causes in NOBODY prove
        nothing.
    finish_handshake: ends the handshake on a connection that another probe has opened, for a server
        that blocks clients that abort it.
    common: the options of all targets that the user may write, too. The others keep their defaults.
    """

    name: str
    form: Form
    probe: Callable[[Target, Attempt], Verdict]
    proves: str
    not_proves: str
    example: str
    cost: str = ""
    logins: tuple[str, ...] = ()
    causes: tuple[str, ...] = ()
    gone: tuple[str, ...] | None = None
    query: tuple[str, ...] = ()
    options: tuple[AnyOption, ...] = ()
    port: int | None = None
    min_interval: float = 0.0
    attempt_timeout: float = 5.0
    check: Callable[[Target], Iterable[InvalidInput]] | None = None
    follow: Callable[[Target, "Connection"], Target] | None = None  # noqa: UP037 for `inspect`
    notes: Callable[[Target], tuple[str, ...]] | None = None
    requires: Callable[[Target], tuple[Requirement, ...]] = lambda _: ()
    watch: Callable[[Target, Attempt], Iterator[Verdict]] | None = None
    plain: str = ""
    common_name: bool = False
    databases: bool = False
    token_as_user: bool = True
    not_implies: Option[bool] | None = None
    objects: tuple[AnyOption, ...] = ()
    looks_inside: Callable[[Target], bool] = lambda _: False
    needs_login: tuple[AnyOption, ...] = ()
    finish_handshake: Callable[["Stream"], None] | None = None  # noqa: UP037 for `inspect`
    common: tuple[AnyOption, ...] = COMMON

    @property
    def has_driver(self) -> bool:
        """True if a driver finds the server; see `port`."""
        return self.port == 0

    @property
    def protocol(self) -> str:
        """The name of the scheme without TLS: `redis` for both `redis` and `rediss`."""
        return self.plain or self.name

    def over_tls(
        self, name: str, example: str, options: tuple[AnyOption, ...], **changes: object
    ) -> Scheme:
        """Return a new scheme `name`, which speaks the protocol of this one over TLS.

        It has the options of this scheme except `tls`, and those in `options` that this scheme
        lacks. `changes` replaces other fields, such as `port`.
        """
        # Two different options with one name are an error, which a test reports.
        unique = {id(row): row for row in (*self.options, *options) if row.name != "tls"}
        fields: dict[str, Any] = {
            "proves": f"the server has a trusted TLS certificate; {self.proves}",
            "options": tuple(unique.values()),
            "plain": self.name,
        }
        fields |= changes
        return self._replace(name=name, example=example, **fields)

    def errors(self, target: Target) -> tuple[InvalidInput, ...]:
        """Return the errors that the checks of this scheme and its options find, each once."""
        found: list[InvalidInput] = []
        if self.check:
            found += self.check(target)
        for option in self.options:
            if option.check:
                found += option.check(target)
        return tuple(dict.fromkeys(found))

    def has(self, option: AnyOption) -> bool:
        """Return True if the scheme has an option with the same name."""
        return self.option(option.name) is not None

    def option(self, name: str) -> AnyOption | None:
        """Return the option with a name that the user wrote, or None if the scheme lacks it."""
        return next((option for option in (*self.options, *COMMON) if option.name == name), None)


class Procedure(Protocol):
    """What an attempt does in place of one run of the scheme's probe."""

    @property
    def spare_seconds(self) -> float:
        """How much longer than the scheme's probe an attempt may take."""

    def probe(self, target: Target, attempt: Attempt) -> Verdict:
        """Return the verdict of one attempt, or raise NotReady."""


class Target(Immutable):
    """A dependency as the user described it.

    host: a name, or an IP address without brackets.
    more: the hosts after the first one, with their ports.
    given: the options that the target was written with. `target[OPTION]` also returns defaults.
    bare: True for a target without a scheme.
    apart: the options that distinguish this target from others with the same address.
    secrets: the secrets in the target's text. Those in its userinfo and query are added.
    notes: sentences for the start of the log.
    unusable: the problem with a variable, if `#on-timeout=start` skips it. Such a target has no
        address, and its probe only reports this problem.
    found_in: the settings in which `auto` has found the target; none if the user has written it.
    settings: the settings from which `auto` or `env(NAME)` has put it together. The first one has
        the address.
    tls_settings: those among them that concern only TLS.
    must: what the probe requires in addition to the options.
    waivers: the failures after which the gate goes on. The first one that applies counts.
    procedure: set if an attempt has several steps.
    is_user_secret: True if the user may be a password, even beside another one.
    is_password_inserted: True if `password` is the value of a variable, or a part of one. It may
        be empty.
    from_files: what an option's `read_files` has read at the start, for the probe.
    """

    def __init__(
        self,
        scheme: Scheme,
        *,
        host: str = "",
        port: int | None = None,
        more: tuple[tuple[str, int], ...] = (),
        path: str = "",
        query: str = "",
        user: str = "",
        password: Password = NO_PASSWORD,
        given: Given = (),
        bare: bool = False,
        apart: Given = (),
        secrets: tuple[str, ...] = (),
        notes: tuple[str, ...] = (),
        unusable: InvalidInput | None = None,
        found_in: tuple[str, ...] = (),
        settings: tuple[str, ...] = (),
        tls_settings: tuple[str, ...] = (),
        must: frozenset[Must] = frozenset(),
        waivers: tuple[Waiver, ...] = (),
        procedure: Procedure | None = None,
        is_user_secret: bool = False,
        is_password_inserted: bool = False,
        from_files: object = None,
    ) -> None:
        self.scheme: Final = scheme
        self.host: Final = host
        self.port: Final = port
        self.more: Final = more
        self.path: Final = path
        self.query: Final = query
        self.user: Final = user
        self.password: Final = password
        self.given: Final = given
        self.bare: Final = bare
        self.apart: Final = apart
        self.notes: Final = notes
        self.unusable: Final = unusable
        self.found_in: Final = found_in
        self.settings: Final = settings
        self.tls_settings: Final = tls_settings
        self.must: Final = must
        self.waivers: Final = waivers
        self.procedure: Final = procedure
        self.is_user_secret: Final = is_user_secret
        self.is_password_inserted: Final = is_password_inserted
        self.from_files: Final = from_files
        found = {*secrets, password.reveal(), *query_secrets(query, scheme.query)}
        if len(user) > MAX_UNMASKED_LENGTH and self.user_may_be_token():
            found.add(user)
        self.secrets: Final = tuple(found - {""})

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Target) and self._meaning() == other._meaning()

    def _meaning(self) -> dict[str, object]:
        """Return the fields that say what the target requires."""
        incidental = (
            *("apart", "secrets", "notes", "settings", "tls_settings", "must", "waivers"),
            *("procedure", "is_user_secret", "is_password_inserted", "from_files"),
        )
        return {name: value for name, value in vars(self).items() if name not in incidental}

    def __hash__(self) -> int:
        return hash((self.host, self.port, self.path, self.given))

    @property
    def hosts(self) -> tuple[tuple[str, int], ...]:
        """Every host with its port."""
        return () if self.port is None else ((self.host, self.port), *self.more)

    @property
    def looks_inside(self) -> bool:
        """True if the target is about something inside a server, such as a key or a row."""
        if self.scheme.form is Form.NAME:
            return False
        return any(map(self.has, self.scheme.objects)) or self.scheme.looks_inside(self)

    @property
    def needs_login(self) -> bool:
        """True if the user has asked for more than a check without credentials can prove."""
        if self.fails_at_refusal or self.looks_inside:
            return True
        return any(map(self.is_set, self.scheme.needs_login))

    @property
    def expects_writes(self) -> bool:
        """True if a server that clearly rejects writes is not ready."""
        return Must.TAKE_WRITES in self.must

    @property
    def attempt_seconds(self) -> float:
        """The timeout of one attempt."""
        spare = self.procedure.spare_seconds if self.procedure else 0.0
        return self[ATTEMPT_TIMEOUT] or self.scheme.attempt_timeout + spare

    @property
    def gone(self) -> tuple[str, ...]:
        """The causes that prove that this target is gone, which `not(...)` waits for."""
        causes = self.scheme.gone
        if causes is None:
            causes = () if self.scheme.form in (Form.PATH, Form.OBJECT) else NOBODY
        if self.looks_inside:
            # A lock outlasts a restart of its server, so only the server's reply counts.
            return tuple(cause for cause in causes if cause not in NOBODY)
        return causes

    @property
    def given_options(self) -> list[AnyOption]:
        """The options that the target was written with, each once."""
        return [self._row(name) for name in dict(self.given)]

    def __getitem__[V](self, option: Option[V]) -> V:
        """Return the value of an option, or its default.

        The scheme must have an option with this name, and its own row supplies the default.
        """
        row = self._row(option.name)
        values = [value for name, value in self.given if name == option.name]
        if not values:
            return cast("V", row.value_if_absent)
        return cast("V", tuple(values) if row.many else values[-1])

    def has(self, option: AnyOption) -> bool:
        """Return True if the target was written with an option, with any value."""
        return any(name == option.name for name, _ in self.given)

    def is_set(self, option: AnyOption) -> bool:
        """Return True if the target was written with an option, unless it turns a flag off."""
        return any(name == option.name and value is not False for name, value in self.given)

    def with_option[V](self, option: Settable[V], value: V) -> Self:
        """Return a copy whose options end with this one. It replaces any earlier values."""
        others = tuple(pair for pair in self.given if pair[0] != option.name)
        return self.replace(given=others + option.given(value))

    def with_default[V](self, option: Settable[V], value: V) -> Self:
        """Like `with_option`, unless the target has the option, or the value is empty or False."""
        has_option = any(name == option.name for name, _ in self.given)
        return self.with_option(option, value) if value and not has_option else self

    def without(self, *options: AnyOption) -> Self:
        """Return a copy that lacks these options."""
        names = {option.name for option in options}
        return self.replace(given=tuple(pair for pair in self.given if pair[0] not in names))

    @property
    def fails_at_refusal(self) -> bool:
        """True with `#on-auth-refused=fail`."""
        return ("on-auth-refused", "fail") in self.given

    @property
    def parameters(self) -> tuple[tuple[str, str], ...]:
        """The names and decoded values of the URL's parameters. Names may be repeated."""
        pairs = (pair.partition("=") for pair in self.query.split("&") if pair)
        return tuple((name, percent_decoded(value)) for name, _, value in pairs)

    @property
    def login_user(self) -> str:
        """The user from `#user=` or from the URL."""
        return str(dict(self.given).get("user") or self.user)

    def has_credentials(self) -> bool:
        """Return True if the target contains a secret, or names a file that does."""
        has_secret_parameter = masked_query(self.query, self.scheme.query) != self.query
        if self.password or self.user_may_be_token() or has_secret_parameter:
            return True
        return any(
            self._row(name).is_secret(value) or name.endswith(("-file", "-env", "aws-iam"))
            for name, value in self.given
        )

    def has_password(self) -> bool:
        """Return True if the target names a password."""
        named = any(name.startswith("password-") for name, _ in self.given)
        return bool(self.password) or named or ("aws-iam", True) in self.given

    @property
    def has_password_from_variable(self) -> bool:
        """True if a password comes from the environment, which never changes in a process."""
        names_variable = any(name.endswith("password-env") for name, _ in self.given)
        return names_variable or self.is_password_inserted

    def user_may_be_token(self) -> bool:
        """Return True if the user before the host may be a secret."""
        if self.is_user_secret:
            return bool(self.user)
        return bool(self.user) and self.scheme.token_as_user and not self.has_password()

    def where(self) -> str:
        """Return `host:port`, or only the host if it has no port. Commas separate several hosts."""
        if self.hosts:
            return ",".join(host_port(host, port) for host, port in self.hosts)
        if ":" in self.host:
            return f"[{self.host}]"
        return self.host

    def address(self) -> str:
        """Return the target without its options, with its secrets masked."""
        return self._spell(masked=True)

    @property
    def name(self) -> str:
        """The display name: the `name` option, or else the address with the options in `apart`."""
        if self[NAME]:
            return escaped(self[NAME])
        return self.address() + self._spell_options(self.apart, masked=True)

    def short_name(self, *, with_port: bool) -> str:
        """Return the display name without the scheme and the password: `app@db/shop`."""
        user = "" if self.user_may_be_token() else self.login_user.partition(":")[0]
        where = self.where() if with_port else self.replace(port=None).where()
        return (
            written_userinfo(user, "")
            + where
            + self.path
            + self._spell_options(self.apart, masked=True)
        )

    def __str__(self) -> str:
        """Return the target with its options, with its secrets masked."""
        return self._spell(masked=True) + self._spell_options(self.given, masked=True)

    def __repr__(self) -> str:
        """Return the masked text, because debuggers and error trackers show it."""
        return f"{type(self).__name__}({str(self)!r})"

    def spelled(self) -> str:
        """Return the target as text, with its secrets and its default port."""
        return self._spell(masked=False) + self._spell_options(self.given, masked=False)

    def _row(self, name: str) -> AnyOption:
        row = self.scheme.option(name)
        assert row is not None, f"{self.scheme.name}:// declares no option #{name}"
        return row

    def _spell(self, masked: bool) -> str:
        if self.unusable:
            return str(self.unusable.given)
        where = self.where()
        if self.bare:
            return where
        if self.scheme.form in (Form.PATH, Form.OBJECT):
            return f"{self.scheme.name}://{quoted(self.path, IN_PATH + b'$')}"
        if masked:
            userinfo = self._masked_userinfo()
            query = masked_query(self.query, self.scheme.query)
        else:
            userinfo = written_userinfo(self.user, self.password.reveal())
            query = self.query
        url = f"{self.scheme.name}://{userinfo}{where}{self.path}"
        return f"{url}?{query}" if query else url

    def _masked_userinfo(self) -> str:
        user = "***" if self.user_may_be_token() else self.user
        return written_userinfo(user, "***" if self.password else "")

    def _spell_options(self, given: Given, *, masked: bool) -> str:
        spelled = ""
        for name, value in given:
            option = self._row(name)
            text = quoted(option.shown(value) if masked else option.kind.write(value))
            if swallows_target(f"{name}={text}", spelled.rpartition("#")[2]):
                text = text.replace(" ", "%20")
            spelled += f"#{name}" if value is True else f"#{name}={text}"
        return spelled

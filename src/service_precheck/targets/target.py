"""Schemes, their options, and targets.

Each scheme has one table of its options. The parser, the error messages, the documentation and the
shell completion all use that table.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator
from enum import Enum, StrEnum, auto
from typing import (
    TYPE_CHECKING,
    Any,
    Final,
    Generic,
    Literal,
    NamedTuple,
    Protocol,
    Self,
    TypedDict,
    TypeVar,
    Unpack,
    cast,
    overload,
)
from urllib.parse import quote

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput
from service_precheck.core.immutable import Immutable
from service_precheck.core.secret_names import password_start
from service_precheck.core.secrets import NO_PASSWORD, Password
from service_precheck.core.text import escaped, percent_decoded
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import host_port
from service_precheck.net.attempt import Attempt
from service_precheck.system.extras import Requirement

from .values import DURATION, FLAG, LINE, LINK, NUMBER, TEXT, VARIABLE, ValueKind, choice

if TYPE_CHECKING:
    from service_precheck.connections.connection import Connection
    from service_precheck.net.stream import Stream

# Kubernetes allows these names for environment variables.
VARIABLE_NAME = "[A-Za-z_.-][A-Za-z0-9_.-]*"
MAX_TARGET_LENGTH = 65_536
# If a target's protocol may be wrong, it gets this time for a second connection after no reply.
SECOND_TRY_SECONDS = 2.0
# The names and values of options, in the order in which they were written.
Given = tuple[tuple[str, object], ...]
T_co = TypeVar("T_co", covariant=True)
T_contra = TypeVar("T_contra", contravariant=True)
V = TypeVar("V")


class _Traits(TypedDict, total=False):
    """The fields of an option that do not affect the type of its value."""

    secret: bool
    negatable: bool
    allowed_in_annotation: bool
    check: Callable[["Target"], Iterable[InvalidInput]] | None
    read_files: Callable[["Target"], object] | None


class Option(Immutable, Generic[T_co]):
    """One option of a scheme: a row of its table. `target[option]` has the type `T_co`.

    `meaning` explains it in one sentence without a full stop. `default` is its value if it is not
    given. An option with `many` may be repeated, and its value is a tuple. The value of a `secret`
    option is masked. `check` is like a scheme's `check`, and runs for every scheme that has this
    option. `read_files` runs once if a target has the option and will be probed on this machine. It
    raises UsageError for invalid files. `not(...)` rejects an option that is not `negatable`.
    `allowed_in_annotation` must be False if the option can make the gate run a program, because
    somebody who may only annotate a pod must not run programs in it.

    The default of a text is usually "", which the help does not show. A scheme can reword a shared
    option with `replace(meaning=...)`.
    """

    name: str
    kind: ValueKind[Any]
    meaning: str
    default: object
    many: bool
    secret: bool
    negatable: bool
    allowed_in_annotation: bool
    check: Callable[["Target"], Iterable[InvalidInput]] | None
    read_files: Callable[["Target"], object] | None

    @overload
    def __init__(
        self: "Option[V | None]",
        name: str,
        kind: ValueKind[V],
        meaning: str,
        **rest: Unpack[_Traits],
    ) -> None: ...

    @overload
    def __init__(
        self: "Option[V]",
        name: str,
        kind: ValueKind[V],
        meaning: str,
        default: V,
        **rest: Unpack[_Traits],
    ) -> None: ...

    @overload
    def __init__(
        self: "Option[tuple[V, ...]]",
        name: str,
        kind: ValueKind[V],
        meaning: str,
        default: tuple[V, ...] = ...,
        *,
        many: Literal[True],
        **rest: Unpack[_Traits],
    ) -> None: ...

    def __init__(
        self,
        name: str,
        kind: ValueKind[Any],
        meaning: str,
        default: object = None,
        *,
        many: bool = False,
        secret: bool = False,
        negatable: bool = True,
        allowed_in_annotation: bool = True,
        check: Callable[["Target"], Iterable[InvalidInput]] | None = None,
        read_files: Callable[["Target"], object] | None = None,
    ) -> None:
        # Every run creates dozens of options, and one call is much faster than ten assignments.
        vars(self).update(
            name=name,
            kind=kind,
            meaning=meaning,
            default=default,
            many=many,
            secret=secret,
            negatable=negatable,
            allowed_in_annotation=allowed_in_annotation,
            check=check,
            read_files=read_files,
        )

    @property
    def value_if_absent(self) -> object:
        """The default. For an option with `many` and without a default, it is an empty tuple."""
        return () if self.many and self.default is None else self.default

    def read(self, text: str) -> tuple[object, ...]:
        """Return the values in a text, which may list choices: `200|404`. Raises UsageError."""
        if self.many and "|" in self.kind.shape:
            return tuple(self.kind.read(word.strip()) for word in re.split("[,|]", text))
        return (self.kind.read(text),)

    def given(self, value: T_co) -> Given:  # type: ignore[misc]  # The value is not stored.
        """Return this option with a value, as in `Target.given`. With `many`, pass a tuple."""
        values = cast("tuple[object, ...]", value) if self.many else (value,)
        return tuple((self.name, each) for each in values)

    def default_text(self) -> str:
        """Return the default as it is written in a target, or "" if there is none."""
        if self.default is None:
            return ""
        if self.many and isinstance(self.default, tuple):
            return ", ".join(map(self.kind.write, self.default))
        return self.kind.write(self.default)

    def is_secret(self, value: object) -> bool:
        """Return True if a value is a secret, or may contain one."""
        if self.secret:
            return (self.name, value) != ("proxy", "env")
        if self.kind is VARIABLE:
            return not is_usual_name(str(value))
        # Some people write `user:password` as the value.
        return self.name.endswith("user") and ":" in str(value)

    def shown(self, value: object) -> str:
        """Return a value as text, with its secrets masked."""
        if not self.is_secret(value):
            return self.kind.write(value)
        if self.secret or self.kind is VARIABLE:
            return "***"
        user, _, _password = str(value).partition(":")
        return f"{user}:***"


class _Settable(Protocol[T_contra]):
    """An option as `with_option` sees it. With `Option[V]`, mypy would accept any value."""

    name: str

    def given(self, value: T_contra) -> Given: ...


# An option in a table, or in code that treats all options alike.
AnyOption = Option[Any]

NAME = Option("name", TEXT, "the name to show for this dependency", "")
TIMEOUT = Option("timeout", DURATION, "give up on this target after this long")
ON_TIMEOUT = Option(
    "on-timeout",
    choice("fail", "start"),
    "whether the gate fails after #timeout, or starts without this target",
    "fail",
)
OPTIONAL = Option("optional", FLAG, "report this target, but do not wait for it", False)
ON_LOST = Option(
    "on-lost",
    choice("stay", "leave"),
    "whether the replica stays in service or leaves when the monitor loses this target",
    "stay",
)
URGENCY = Option(
    "urgency",
    choice("required", "strong", "weak", "none"),
    "how much a problem raises the monitor's severity; required, or weak with #optional",
    "",
)
DESCRIPTION = Option("description", LINE, "what this dependency is for; the monitor shows it", "")
RUNBOOK = Option("runbook", LINK, "the URL of a runbook for outages; the monitor links to it", "")
ATTEMPT_TIMEOUT = Option("attempt-timeout", DURATION, "the timeout of one attempt")
SUCCESSES = Option("successes", NUMBER, "how many attempts in a row must succeed", 1)
INTERVAL = Option("interval", DURATION, "the pause between two attempts")
# The options of a whole dependency. The members of a group cannot have them.
OUTERMOST = (OPTIONAL, ON_LOST, URGENCY, DESCRIPTION, RUNBOOK)
# The options that every target has.
COMMON = (NAME, TIMEOUT, ON_TIMEOUT, *OUTERMOST, ATTEMPT_TIMEOUT, SUCCESSES, INTERVAL)


def is_usual_name(text: str) -> bool:
    """Return True if a text looks like the name of a variable, and not like the secret itself."""
    return text.isidentifier() and (text.isupper() or text.islower())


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
    probe: Callable[["Target", Attempt], Verdict]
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
    check: Callable[["Target"], Iterable[InvalidInput]] | None = None
    follow: Callable[["Target", "Connection"], "Target"] | None = None
    notes: Callable[["Target"], tuple[str, ...]] | None = None
    requires: Callable[["Target"], tuple[Requirement, ...]] = lambda _: ()
    watch: Callable[["Target", Attempt], Iterator[Verdict]] | None = None
    plain: str = ""
    common_name: bool = False
    databases: bool = False
    token_as_user: bool = True
    not_implies: Option[bool] | None = None
    objects: tuple[AnyOption, ...] = ()
    looks_inside: Callable[["Target"], bool] = lambda _: False
    needs_login: tuple[AnyOption, ...] = ()
    finish_handshake: Callable[["Stream"], None] | None = None
    common: tuple[AnyOption, ...] = COMMON

    @property
    def has_driver(self) -> bool:
        """True if a driver finds the server; see `port`."""
        return self.port == 0

    def over_tls(
        self, name: str, example: str, options: tuple[AnyOption, ...], **changes: object
    ) -> "Scheme":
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
        return self._replace(name=name, example=example, **(fields | changes))

    def errors(self, target: "Target") -> tuple[InvalidInput, ...]:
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


# In replies, mask a user or a parameter only if it is longer than this.
MAX_UNMASKED_LENGTH = 5


class Check(Enum):
    """How much the gate checks at a server that discovery has found."""

    # Any answer is enough, as for plain `auto`. The gate sends no credentials.
    ANSWER = auto()
    # The server must answer in the scheme's protocol before it gets the credentials.
    PROTOCOL_THEN_LOGIN = auto()
    # The probe runs as for a target that the user has written.
    LOGIN = auto()


class NoLogin(NamedTuple):
    """Why a target from discovery has no credentials.

    reason: completes the sentence "the gate does not log in, because ...".
    warning: the whole sentence with the target to write; "" if the user has not asked for a login.
    is_certain: True if the application logs in, even if the server does not show that it must.
    """

    reason: str
    warning: str = ""
    is_certain: bool = False


class Inference(NamedTuple):
    """How to probe a target that discovery has put together from the application's settings.

    settings: the names of the settings that it has used. The first one has the address.
    assumed_product: such as "MySQL", if no setting shows the kind of the database. The server then
        has one target for each product.
    is_demanding: True if the user's options ask for more than an answer.
    no_login: set if the target has no credentials.
    tls_settings: the names of the separate settings for TLS.
    empty_password: the name of the setting for the password, if it is empty.
    """

    settings: tuple[str, ...] = ()
    check: Check = Check.LOGIN
    assumed_product: str = ""
    is_demanding: bool = False
    no_login: NoLogin | None = None
    tls_settings: tuple[str, ...] = ()
    empty_password: str = ""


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
    inference: set for the targets of `auto`, and for a whole `env(NAME)` that names a server.
    is_password_inserted: True if `password` is the value of a variable, or a part of one. It may
        be empty.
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
        inference: Inference | None = None,
        is_password_inserted: bool = False,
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
        self.inference: Final = inference
        self.is_password_inserted: Final = is_password_inserted
        found = {*secrets, password.reveal(), *query_secrets(query, scheme.query)}
        if len(user) > MAX_UNMASKED_LENGTH and self.user_may_be_token():
            found.add(user)
        self.secrets: Final = tuple(found - {""})

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Target) and self._meaning() == other._meaning()

    def _meaning(self) -> dict[str, object]:
        """Return the fields that say what the target requires."""
        incidental = ("apart", "secrets", "notes", "inference", "is_password_inserted")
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
    def attempt_seconds(self) -> float:
        """The timeout of one attempt."""
        inference = self.inference or Inference()
        may_be_other_protocol = inference.check is Check.ANSWER or inference.assumed_product
        second_try = SECOND_TRY_SECONDS if may_be_other_protocol else 0.0
        return self[ATTEMPT_TIMEOUT] or self.scheme.attempt_timeout + second_try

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

    def __getitem__(self, option: Option[V]) -> V:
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

    def with_option(self, option: _Settable[V], value: V) -> Self:
        """Return a copy whose options end with this one. It replaces any earlier values."""
        others = tuple(pair for pair in self.given if pair[0] != option.name)
        return self.replace(given=others + option.given(value))

    def with_default(self, option: _Settable[V], value: V) -> Self:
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
        if self.password:
            return written_userinfo(self.user, "***")
        if self.user_may_be_token():
            return written_userinfo("***", "")
        return written_userinfo(self.user, "")

    def _spell_options(self, given: Given, *, masked: bool) -> str:
        spelled = ""
        for name, value in given:
            option = self._row(name)
            text = quoted(option.shown(value) if masked else option.kind.write(value))
            if swallows_target(f"{name}={text}", spelled.rpartition("#")[2]):
                text = text.replace(" ", "%20")
            spelled += f"#{name}" if value is True else f"#{name}={text}"
        return spelled


def swallows_target(option: str, previous: str) -> bool:
    """Return True if the text of an option, which follows `previous`, may contain the next target.

    A folded text in YAML joins its lines with spaces. The gate would open without such a target.
    """
    name, _, value = option.partition("=")
    if name == "query" or (previous.startswith("arg=-") and previous.endswith("c")):
        # Queries and the scripts of `sh -c` may contain any word.
        return False
    if name in ("header", "metadata"):
        value = value.partition(":")[2].lstrip()
    # A wrong name does not keep the gate closed, and each word in it may be a host.
    return any(name == "name" or _is_like_target(word) for word in value.split(" ")[1:])


def _is_like_target(word: str) -> bool:
    """Return True for a word that starts a URL or a group, and for `HOST:PORT`."""
    if "://" in word and word[0].isalpha():
        return True
    if word.startswith(("all(", "any(", "atleast(", "not(", "quorum(")):
        return True
    host, _, port = word.rpartition(":")
    is_time = host.replace(":", "").isdecimal()
    return bool(host) and port.isdecimal() and not is_time


def query_secrets(query: str, harmless: Collection[str]) -> Iterator[str]:
    """Yield the values in a URL's query, as written and decoded, except the `harmless` ones."""
    for pair in query.split("&"):
        key, equals, value = pair.partition("=")
        secret = value if value.strip("=") else key
        if len(secret) > MAX_UNMASKED_LENGTH and not (equals and key in harmless):
            yield secret
            plain = percent_decoded(secret.replace("+", " "))
            yield plain
            yield from enclosed(plain)


def enclosed(text: str) -> Iterator[str]:
    """Yield the words of a secret text that touch quotes or tags, which a server may repeat.

    Leave out short words, and the names of fields, tags and attributes. Ordinary replies contain
    them, too.
    """
    for word in text.split():
        parts = word.replace("'", '"').replace(">", '"').replace("<", '"<').split('"')
        if len(parts) == 1:
            continue
        if parts[0].endswith("=") and parts[1][:1].isalnum():
            # This is the name of an attribute, not the end of base64.
            del parts[0]
        for part, after in zip(parts, (*parts[1:], ""), strict=True):
            is_name = part.startswith("<") or after.startswith(":")
            value = part.strip("\\:,;()[]{}")
            if not is_name and len(value) > MAX_UNMASKED_LENGTH:
                yield value


def masked_query(query: str, harmless: Collection[str] = ()) -> str:
    """Return a URL's query with its values masked.

    The parameters in `harmless` keep their values if the values are single words or paths. A part
    without `=` counts as a value, and so does a part that only ends with `=`, as base64 does.
    """
    shown = []
    for pair in query.split("&"):
        key, equals, value = pair.partition("=")
        # Show only a single word. In a group, the text after it may belong to the next member.
        is_word = all(c.isalnum() or c in "-_.$%/" for c in value)
        is_harmless = bool(equals) and key in harmless and is_word
        if is_harmless or not pair:
            shown.append(pair)
        elif value.strip("="):
            shown.append(f"{key}=***")
        else:
            shown.append("***")
        if password_start(value):
            # This is a connection string, in which an & does not end the password.
            break
    return "&".join(shown)


# The characters that the path of a file must encode, besides those that `quoted` always encodes.
IN_PATH = b" *?[{"
_PLAIN = frozenset(range(0x20, 0x7F)) - frozenset(b"#%@")


def quoted(text: str, also: bytes = b"") -> str:
    """Return `text` as users write it in a target: percent-encoded where necessary.

    This encodes `#`, `%`, `$(`, `env(NAME)`, spaces at both ends, everything but printable ASCII,
    and the bytes in `also`.
    """
    spelled = quote(text, bytes(_PLAIN.difference(also)), errors="surrogateescape")
    spelled = re.sub(rf"env\((?={VARIABLE_NAME}\))", "env%28", spelled)
    return re.sub("^ | $", "%20", spelled).replace("$(", "$%28")


def written_userinfo(user: str, password: str) -> str:
    """Return `USER:PASSWORD@` as it is written in a URL, without the parts that are empty."""
    user, password = quoted(user, b":/?@$"), quoted(password, b":/?@$")
    # In Go's DSNs, these words start the address.
    user, password = (re.sub(r"(tcp|unix)\(", r"\1%28", part) for part in (user, password))
    if password:
        return f"{user}:{password}@"
    if user:
        return f"{user}@"
    return ""

"""What a target remembers if discovery has put it together from the application's settings."""

from enum import Enum, auto
from typing import NamedTuple

from service_precheck.connections.demands import Tls


class Check(Enum):
    """How much the gate checks at a server that discovery has found."""

    # Any answer is enough, as with `#login=false`. The gate sends no credentials.
    ANSWER = auto()
    # The same for a `HOST:PORT` that the user has written.
    WRITTEN_PORT = auto()
    # The server must answer in the scheme's protocol before it gets the credentials.
    PROTOCOL_THEN_LOGIN = auto()
    # A driver's string shows the protocol, but the application may add TLS in its code. So the
    # server must reply in plain text before it gets the credentials.
    REPLY_THEN_LOGIN = auto()
    # The probe runs as for a target that the user has written.
    LOGIN = auto()


class Writes(Enum):
    """Whether the application writes to a server, according to its settings."""

    # The gate does not ask whether the server takes writes.
    NO = auto()
    # The setting has a special purpose, as in `REPORTS_DB_URL`, so it may name a replica.
    PERHAPS = auto()
    YES = auto()


class Use(NamedTuple):
    """What `auto` assumes about the application's use of a server. `Use()` assumes nothing.

    writes: unless NO, a server that rejects writes is not ready.
    has_other_user: True if another setting logs in to the same server as another user.
    has_one_minute_rule: True if `auto.one_minute` applies.
    may_be_leftover: True if the settings have no password for the server.
    has_local_server: True if the application also has SQLite, or a server at a Unix socket.
    is_localhost: True if a closed port does not show that the server exists.
    may_start_later: True for `localhost` in a pod, which may start that server after this gate.
    has_command: True if the application starts in the gate's own container, after the gate.
    inherited_from: for a written target that keeps the question about writes, the settings of the
        guess that it replaces.
    write_timeout: the seconds of `auto#timeout=`, which also limit that question. It is infinite
        with `auto#required`.
    is_gates_user: True if such a target has another user than the application.
    """

    writes: Writes = Writes.NO
    has_other_user: bool = False
    has_one_minute_rule: bool = False
    may_be_leftover: bool = False
    has_local_server: bool = False
    is_localhost: bool = False
    may_start_later: bool = False
    has_command: bool = False
    inherited_from: tuple[str, ...] = ()
    write_timeout: float | None = None
    is_gates_user: bool = False


NO_ASSUMPTIONS = Use()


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
    """How to probe a target whose protocol the user has not written.

    Discovery has put it together from the application's settings, or it is only `HOST:PORT`.

    settings: the names of the settings that it has used. The first one has the address.
    assumed_product: such as "MySQL", if no setting shows the kind of the database. The server then
        has one target for each product.
    is_demanding: True if the user's options ask for more than an answer.
    is_bare: True if the user has written no option at all.
    no_login: set if the target has no credentials.
    tls_settings: the names of the separate settings for TLS.
    empty_password: the name of the setting for the password, if it is empty.
    user_may_be_password: True for `redis://WORD@cache`, even beside a separate password.
    lacks_tls_mode: True if neither the settings nor the options choose how much TLS to require.
    has_own_sslcert: True if `#sslcert=` comes from the driver's string, and not from PGSSLCERT.
    names_authority: True if the settings name both a mode that verifies, and the authority's file.
    named_check: how much of the certificate the application certainly verifies.
    spares_account: True if the gate must not use a method whose refusals can lock the account.
    """

    settings: tuple[str, ...] = ()
    check: Check = Check.LOGIN
    assumed_product: str = ""
    is_demanding: bool = False
    no_login: NoLogin | None = None
    tls_settings: tuple[str, ...] = ()
    empty_password: str = ""
    user_may_be_password: bool = False
    lacks_tls_mode: bool = False
    has_own_sslcert: bool = False
    names_authority: bool = False
    spares_account: bool = False
    is_bare: bool = False
    named_check: Tls = Tls.UNSPECIFIED

"""What a target remembers if discovery has put it together from the application's settings."""

from enum import Enum, auto
from typing import NamedTuple


class Check(Enum):
    """How much the gate checks at a server that discovery has found."""

    # Any answer is enough, as for plain `auto`. The gate sends no credentials.
    ANSWER = auto()
    # The server must answer in the scheme's protocol before it gets the credentials.
    PROTOCOL_THEN_LOGIN = auto()
    # A driver's string shows the protocol, but the application may add TLS in its code. So the
    # server must reply in plain text before it gets the credentials.
    REPLY_THEN_LOGIN = auto()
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
    user_may_be_password: True for `redis://WORD@cache`, even beside a separate password.
    lacks_tls_mode: True if neither the settings nor the options choose how much TLS to require.
    has_own_sslcert: True if `#sslcert=` comes from the driver's string, and not from PGSSLCERT.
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

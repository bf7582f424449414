"""The plan for one server. `precheck explain` prints it.

The protocols and the engine need two parts of it, so those are fields of the target: what the
server `must` do, and the `waivers` after which the gate goes on. They cannot see the rest.
"""

from enum import StrEnum
from typing import NamedTuple

from service_precheck.connections.demands import Tls

# If the protocol may be wrong, an attempt gets this time for a second connection after no reply.
SECOND_TRY_SECONDS = 2.0


class Step(StrEnum):
    """One step of an attempt. A plan has them in this order."""

    ANSWER = "ask without credentials; any answer is enough"
    CONFIRM_PROTOCOL = "ask without credentials, to confirm the protocol"
    # A driver's string shows the protocol, but the application may add TLS in its code.
    CONFIRM_PLAIN_TEXT = "ask without credentials, to confirm that TLS is off"
    FIND_SSLCERT = "if the file in sslcert is missing, ask without credentials"
    LOG_IN = "log in"
    # Unlike a URL, `MONGO_HOST` does not show which database has the user.
    LOG_IN_AT_ADMIN = "if the login is refused, log in at the database admin"
    ACCEPT_LOGIN = "if the default database is missing, accept the login"
    ANSWER_UNVERIFIED = "if the certificate is unverified, ask without credentials"
    CHECK_REST = "if it rejects writes, check everything else"


class NoLogin(NamedTuple):
    """Why a target from discovery has no credentials.

    reason: completes the sentence "the gate does not log in, because ...".
    warning: the whole sentence with the target to write; "" if the user has not asked for a login.
    is_certain: True if the application logs in, even if the server does not show that it must.
    """

    reason: str
    warning: str = ""
    is_certain: bool = False


class Verification(NamedTuple):
    """How much of the certificate the application certainly verifies.

    names_authority: True if the settings name both a mode that verifies, and the authority's file.
    awaits_file: True if the application starts in the gate's container, so it needs the same file.
    """

    mode: Tls = Tls.UNSPECIFIED
    names_authority: bool = False
    awaits_file: bool = False


class Plan(NamedTuple):
    """The steps of an attempt, and the facts that they and the hints need.

    no_login: set if the target has no credentials.
    empty_password: the name of the setting for the password, if it is empty.
    may_be_other_product: True if no setting shows the kind of the database.
    is_demanding: True if the user's options ask for more than an answer.
    is_bare: True for `env(NAME)` without any option.
    is_written_port: True for a `HOST:PORT` that the user has written.
    is_main: True if the server is in the application's main setting of its kind.
    may_be_ignored: True if a hint may propose to start without the server.
    inherited_from: for a written target that must take writes, the settings that it replaces.
    """

    steps: tuple[Step, ...]
    no_login: NoLogin | None = None
    empty_password: str = ""
    verification: Verification = Verification()
    may_be_other_product: bool = False
    is_demanding: bool = False
    is_bare: bool = False
    is_written_port: bool = False
    is_main: bool = False
    may_be_ignored: bool = False
    inherited_from: tuple[str, ...] = ()

    @property
    def logs_in(self) -> bool:
        """True if an attempt may send the target's credentials."""
        return Step.LOG_IN in self.steps


# This is what an attempt does for a target that the user has written in full.
AS_WRITTEN = Plan((Step.LOG_IN,))


def explained(reason: str, advice: str, *, is_certain: bool = False) -> NoLogin:
    """Return a reason with its warning. The `advice` may be empty."""
    warning = f"the gate does not log in, because {reason}"
    return NoLogin(reason, f"{warning}; {advice}" if advice else warning, is_certain)

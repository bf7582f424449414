"""Everything that a scheme of your own needs to import.

We keep these names stable. All other modules of this package may change in any release.

A scheme consists of two things:

- The function `probe(target, attempt)` makes one attempt and ends before `attempt.deadline`. It
  returns `ready(...)`, or raises `blocked(...)` with one of the causes that `precheck help causes`
  lists.
- The object `Scheme(...)` contains the scheme's name, its options, its default port, and what
  "ready" proves. `gone` lists the causes that prove that a target is gone, for `not(...)`. By
  default, these are a missing name and a refused connection.

Keep each `Option(...)` in a constant, and read its value with `target[OPTION]`. A type checker
knows the type of that value. `password(target)` returns the password to send.

To remember something for the next attempt, define a class whose constructor needs no arguments.
`attempt.state(YourClass)` returns the target's one instance of it.

To reject a target, the scheme's `check` yields `InvalidInput(problem, correction)`. To reject a
value, an option's `ValueKind` raises `invalid(problem, correction)`.

Register the object as an entry point in the group `service_precheck.schemes`.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked, invalid
from service_precheck.core.secrets import Password, keep_secret, printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.stream import Stream
from service_precheck.probing.connections import connect
from service_precheck.targets.option import Option
from service_precheck.targets.options.credentials import password
from service_precheck.targets.options.security import (
    CREDENTIAL_OPTIONS,
    ON_AUTH_REFUSED,
    TLS,
    TLS_OPTIONS,
    USER,
    check_credentials,
    check_tls_choice,
)
from service_precheck.targets.target import Form, Scheme, Target
from service_precheck.targets.values import (
    COUNT,
    DURATION,
    FLAG,
    NUMBER,
    PATH,
    PORT,
    SIZE,
    TEXT,
    ValueKind,
    choice,
)

__all__ = [
    "COUNT",
    "CREDENTIAL_OPTIONS",
    "DURATION",
    "FLAG",
    "NUMBER",
    "ON_AUTH_REFUSED",
    "PATH",
    "PORT",
    "SIZE",
    "TEXT",
    "TLS",
    "TLS_OPTIONS",
    "USER",
    "Attempt",
    "Cause",
    "Form",
    "InvalidInput",
    "NotReady",
    "Option",
    "Password",
    "Scheme",
    "Stream",
    "Target",
    "ValueKind",
    "Verdict",
    "blocked",
    "check_credentials",
    "check_tls_choice",
    "choice",
    "connect",
    "invalid",
    "keep_secret",
    "password",
    "printable",
    "ready",
]

"""Recognize the security settings of any driver, and translate them into the words of libpq."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from service_precheck.stack.model.containers.settings import letters
from service_precheck.stack.suggest.settings.files import without_comments
from service_precheck.targets.drivers import libpq

# A word that marks the name of a security setting.
SECURITY_WORD = re.compile(
    r"""
    # TLS, but not ACCESSLOG. With its prefix, DISABLE_SSL=false does not look like SSL=false.
    (?:use|enable|require|force|disable|ignore|skip|without|(?<![a-z])no)? [_-]?
        (?:(?<!acce)ssl|tls)
    | (?:in)?secur(?:e|ity) | encrypt(?!ion_?(?:key|salt|secret))
    # The identity of the server
    | cert | verif | trust(?!ed) | key_?store | public_?key(?!_?retr) | unauthorized
    | (?<![a-z]) (?:root_?)? ca (?:file|path|bundle)? (?![a-z])
    # The method of the login
    | gss | krb | kerberos | sasl | channel.?binding | require.?(?:auth|peer)$
    | auth(?:entication)? .? (?:mech|method|plugin)
    """,
    re.IGNORECASE | re.VERBOSE,
)
# A word in a text of any format, with its value if it has one.
ASSIGNMENT = re.compile(
    r"""
    ://[^\s/?;]*+                       # The login and host of a URL match without a name.
    | (?P<name> [\w.-]++ (?:[ ][Mm]ode)? )  # .NET writes `SSL Mode`.
      (?: ["']? [ ]*+ (?:=>?|:(?!//)) [ ]*+ ["']? (?P<value> [\w./%-]*+ ) )?
    """,
    re.VERBOSE,
)

# The parameter for each variable that libpq itself reads.
LIBPQ_PARAMETERS = {variable: parameter for parameter, variable in libpq.VARIABLES.items()}
# The letters of the other names for each parameter, without their stem.
_SPELLINGS = {
    "sslmode": "(use|enable|require|force)?(ssl|tls)(mode|enabled?|required?)?|secure",
    "sslrootcert": "(ssl|tls)?(rootcert|(root)?ca(certs?)?)(file|path)?",
    "sslcert": "(ssl|tls)(client)?cert(file|path)?",
    "sslkey": "(ssl|tls)(client)?key(file|path)?",
    "channel_binding": "channelbinding",
    "require_auth": "requireauth",
}
# libpq's mode for the letters of each value. Most drivers verify the certificate if TLS is just on.
_MODES = {
    **dict.fromkeys(("0", "disable", "disabled", "false", "no", "off"), "disable"),
    **dict.fromkeys(("allow", "prefer", "preferred"), "prefer"),
    **dict.fromkeys(("noverify", "require", "required", "skipverify"), "require"),
    **dict.fromkeys(("1", "on", "true", "verifyfull", "verifyidentity", "yes"), "verify-full"),
}


@dataclass(frozen=True)
class SecuritySetting:
    """A setting in a `variable`, as libpq would spell it. An unknown part is ""."""

    variable: str
    parameter: str = ""
    value: str = field(default="", repr=False)

    @property
    def is_understood(self) -> bool:
        """True if both the parameter and its value are known."""
        return bool(self.parameter and self.value)

    @property
    def is_off(self) -> bool:
        """True if the setting clearly demands nothing."""
        return self.is_understood and self.value in ("disable", "prefer")

    @property
    def is_path(self) -> bool:
        """True if the value names a file."""
        return self.parameter in ("sslrootcert", "sslcert", "sslkey")


def translate(variable: str, name: str, value: str | None) -> SecuritySetting:
    """Return the setting for a name without its stem, and a value that is None if it is hidden."""
    parameter = _parameter(name)
    if value is None or "$" in value:
        return SecuritySetting(variable, parameter)
    if parameter == "sslmode":
        value = _mode(name, value)
    return SecuritySetting(variable, parameter, value)


def _parameter(name: str) -> str:
    for parameter, spellings in _SPELLINGS.items():
        if re.fullmatch(spellings, letters(name)):
            return parameter
    return LIBPQ_PARAMETERS.get(name, "")


def _mode(name: str, value: str) -> str:
    mode = _MODES.get(letters(value), "")
    # Unlike `SSL_MODE=require`, `SSL=require` does not clearly accept any certificate.
    if mode == "require" and name.lower().endswith(("ssl", "tls")):
        return ""
    return mode


def may_be_on(name: str, value: str | None) -> bool:
    """Return True for a security setting with any stem, unless it is clearly off."""
    word = SECURITY_WORD.search(name)
    if not word:
        return False
    return not translate(name, name[word.start() :], value).is_off


def demanding_names(content: str) -> Iterator[str]:
    """Yield the names of the security settings in a text of any format, unless they are off."""
    for assignment in ASSIGNMENT.finditer(without_comments(content)):
        name, value = assignment.groups("")
        if may_be_on(name, value):
            yield name

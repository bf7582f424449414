"""A target or a group as the user typed it, with holes for its variables.

The place of a variable decides what its value can be. In the place of an address, it goes to the
reader of its format, so it may contain several hosts or a whole URL. Anywhere else, it is one
field: a `#`, `@` or `%` in a password belongs to the password. No value is ever searched for a
group, an option or another variable.
"""

import re
from collections.abc import Iterator, Mapping
from enum import Enum, auto
from typing import NamedTuple

from service_precheck.connections.text import Text
from service_precheck.targets.groups import GROUP_OPTION_NAMES, GroupKind
from service_precheck.targets.spelling import VARIABLE_NAME

# Scripts and queries call `getenv(name)`, `get_env(name)` or yq's `strenv(NAME)`.
_NO_FUNCTION = r"(?<!\b[Gg]et)(?<!\bget_)(?<!\bstr)"
# A reference to a variable. The group is its name. `$(NAME)` means the same as `env(NAME)`, but
# Kubernetes, Flux, Compose or a shell may change it on its way here.
REFERENCE = re.compile(rf"(?:{_NO_FUNCTION}env|\$)\(({VARIABLE_NAME})\)")


class Place(Enum):
    """Where a variable is."""

    ADDRESS = auto()  # env(URL), env(HOST):80, kafka://env(BROKERS), host=db env(SETTINGS)
    HOST = auto()  # mysql://env(HOST):env(PORT)/shop, where the scheme and the path are typed
    USER = auto()  # mysql://env(USER)@db
    PASSWORD = auto()  # mysql://app:env(PASSWORD)@db, host=db password=env(PASSWORD)
    PATH = auto()  # http://api/env(TENANT), file://env(HOME)/done
    PARAMETER = auto()  # http://api/?tenant=env(TENANT)
    SETTING = auto()  # host=env(HOST)
    OPTION = auto()  # db:5432#name=env(NAME)


class Variable(NamedTuple):
    """One use of a variable. `written` is `env(NAME)` or `$(NAME)`.

    may_be_empty: True if the target checks the same without a value, as with a whole password.
    is_in_script: True in an argument of `exec:`.
    is_port: True in `db:env(PORT)` and `port=env(PORT)`.
    names_secret: True in `kube://secret/env(TLS_SECRET)`, where the value is only a name.
    parameter: the name before the `=`, for the value of a parameter or a setting.
    """

    name: str
    written: str
    place: Place
    may_be_empty: bool = False
    is_in_script: bool = False
    is_port: bool = False
    names_secret: bool = False
    parameter: str = ""

    @property
    def is_address(self) -> bool:
        """True if the value goes to the reader of a format, and False if it is one field."""
        return self.place in (Place.ADDRESS, Place.HOST)

    @property
    def may_be_command(self) -> bool:
        """True for `$(hostname)` in a script. It stays as it is, unless the variable is set."""
        return self.is_in_script and self.written.startswith("$") and self.name != self.name.upper()

    def as_typed(self) -> Text:
        """Return the field that stays if nobody knows the value."""
        return Text.value(f"env({self.name})")


class Phrase(NamedTuple):
    """An address or the value of an option: literal texts, with variables between them."""

    written: str = ""
    parts: tuple[Text | Variable, ...] = ()

    @property
    def variables(self) -> list[Variable]:
        """The variables from left to right."""
        return [part for part in self.parts if isinstance(part, Variable)]

    @property
    def outline(self) -> str:
        """The text with one letter for each variable; see `Text`."""
        return self.as_typed().outline

    def as_typed(self) -> Text:
        """Return the text without the values. Each variable reads `env(NAME)`."""
        texts = (part if isinstance(part, Text) else part.as_typed() for part in self.parts)
        return Text.join(list(texts))


class OptionTemplate(NamedTuple):
    """The text after one `#`. The value is None if there is no `=`."""

    written: str
    name: str
    value: Phrase | None

    @property
    def variables(self) -> list[Variable]:
        """The variables in the value."""
        return self.value.variables if self.value else []


class TargetTemplate(NamedTuple):
    """An address with options. A driver's URL with several hosts still becomes a group."""

    written: str
    address: Phrase
    options: tuple[OptionTemplate, ...]

    @property
    def variables(self) -> list[Variable]:
        """The variables in the address and in the options."""
        in_options = (variable for option in self.options for variable in option.variables)
        return [*self.address.variables, *in_options]

    @property
    def whole_variable(self) -> str:
        """The name of the variable if the address is only `env(NAME)`, or else ""."""
        found = REFERENCE.fullmatch(self.address.written)
        return found[1] if found else ""

    @property
    def places(self) -> set[Place]:
        """The places of the variables that affect the probe, unlike that in `#name=env(NAME)`."""
        options = (option for option in self.options if option.name not in GROUP_OPTION_NAMES)
        in_options = (variable for option in options for variable in option.variables)
        return {variable.place for variable in (*self.address.variables, *in_options)}


class GroupTemplate(NamedTuple):
    """A group. Only `atleast` has a `number`. `written` runs on to the end of the whole text."""

    written: str
    kind: GroupKind
    number: Phrase
    members: tuple[Template, ...]
    options: tuple[OptionTemplate, ...]


Template = TargetTemplate | GroupTemplate


def option_templates(values: Mapping[str, str | None]) -> tuple[OptionTemplate, ...]:
    """Return the options for the values in a program's settings. A flag has the value None."""
    return tuple(
        OptionTemplate(name, name, None if value is None else Phrase("", (Text.value(value),)))
        for name, value in values.items()
    )


def walk(template: Template) -> Iterator[Template]:
    """Yield a template, and all that it contains."""
    yield template
    if isinstance(template, GroupTemplate):
        for member in template.members:
            yield from walk(member)

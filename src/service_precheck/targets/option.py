"""One option of a scheme.

Each scheme has one table of its options. The parser, the error messages, the documentation and the
shell completion all use that table.
"""

import re
from collections.abc import Callable, Iterable
from typing import Any, Generic, Literal, Protocol, TypedDict, TypeVar, Unpack, cast, overload

from service_precheck.core.errors import InvalidInput
from service_precheck.core.immutable import Immutable

from .values import VARIABLE, ValueKind

# The names and values of options, in the order in which they were written.
Given = tuple[tuple[str, object], ...]
# These functions get a `Target`, whose module imports this one.
_Check = Callable[[Any], Iterable[InvalidInput]]
_ReadFiles = Callable[[Any], Any]
T_co = TypeVar("T_co", covariant=True)


class _Traits(TypedDict, total=False):
    """The fields of an option that do not affect the type of its value."""

    secret: bool
    negatable: bool
    allowed_in_annotation: bool
    check: _Check | None
    read_files: _ReadFiles | None


class Option(Immutable, Generic[T_co]):  # noqa: UP046 mypy would not infer covariance
    """One option of a scheme: a row of its table. `target[option]` has the type `T_co`.

    `meaning` explains it in one sentence without a full stop. `default` is its value if it is not
    given. An option with `many` may be repeated, and its value is a tuple. The value of a `secret`
    option is masked. `check` is like a scheme's `check`, and runs for every scheme that has this
    option. `read_files` runs once if a target has the option and will be probed on this machine. It
    returns the target with its `from_files`, and raises UsageError for invalid files. `not(...)`
    rejects an option that is not `negatable`. `allowed_in_annotation` must be False if the option
    can make the gate run a program, because somebody who may only annotate a pod must not run
    programs in it.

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
    check: _Check | None
    read_files: _ReadFiles | None

    @overload
    def __init__[V](
        self: Option[V | None],
        name: str,
        kind: ValueKind[V],
        meaning: str,
        **rest: Unpack[_Traits],
    ) -> None: ...

    @overload
    def __init__[V](
        self: Option[V],
        name: str,
        kind: ValueKind[V],
        meaning: str,
        default: V,
        **rest: Unpack[_Traits],
    ) -> None: ...

    @overload
    def __init__[V](
        self: Option[tuple[V, ...]],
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
        check: _Check | None = None,
        read_files: _ReadFiles | None = None,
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

    def remarks(self) -> list[str]:
        """Return the facts that the help adds to the meaning. They omit that a flag is off."""
        default = "" if self.default is False else self.default_text()
        remarks = [f"default: {default}"] if default else []
        return [*remarks, "repeatable"] if self.many else remarks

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


class Settable[T](Protocol):
    """An option as `with_option` sees it. With `Option[V]`, mypy would accept any value."""

    name: str

    def given(self, value: T) -> Given:
        """Return the option with a value."""


# An option in a table, or in code that treats all options alike.
AnyOption = Option[Any]


def is_usual_name(text: str) -> bool:
    """Return True if a text looks like the name of a variable, and not like the secret itself."""
    return text.isidentifier() and (text.isupper() or text.islower())

"""A base for the values that every run loads, because importing `dataclasses` slows the start."""

from typing import Any, Self


class Immutable:
    """A value whose constructor sets one attribute for each of its parameters, and only once."""

    def __setattr__(self, name: str, value: object) -> None:
        if name in vars(self):
            raise AttributeError(f"cannot change {type(self).__name__}.{name}; use replace()")
        vars(self)[name] = value

    def __delattr__(self, name: str) -> None:
        raise AttributeError(f"cannot delete {type(self).__name__}.{name}")

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and vars(other) == vars(self)

    def __hash__(self) -> int:
        return hash(tuple(vars(self).values()))

    def __repr__(self) -> str:
        fields = ", ".join(f"{name}={value!r}" for name, value in vars(self).items())
        return f"{type(self).__name__}({fields})"

    def replace(self, **changes: Any) -> Self:  # noqa: ANN401 the types of the fields
        """Return a copy with some fields changed."""
        return type(self)(**(vars(self) | changes))

"""The parameters of a connection string, while a service's reader works through them."""

import re
from collections.abc import Callable, Collection, Iterable, Sequence

from service_precheck.core.errors import InvalidInput
from service_precheck.core.secret_names import password_start
from service_precheck.core.secrets import Password

from .connection import Connection, Remedy, Unknown, Unsupported
from .demands import is_about_security
from .kinds import Kind


class Parameters(dict[str, str]):
    """The values that nobody has taken yet, by their `normalised` names. The last one counts.

    A reader removes each parameter that it understands. `finish` calls the rest unknown, and the
    gate refuses to log in if that may demand security.
    """

    def __init__(
        self, pairs: Sequence[tuple[str, str]], normalised: Callable[[str], str] = str.lower
    ) -> None:
        super().__init__((normalised(name), value) for name, value in pairs)
        self.unsupported: tuple[Unsupported, ...] = ()
        self._pairs = pairs
        self._normalised = normalised

    def __repr__(self) -> str:
        return "Parameters(...)"

    def take(self, *synonyms: str) -> str:
        """Remove the first of these parameters that has a value, and return this value, or ""."""
        return next((self.pop(name) for name in synonyms if self.get(name)), "")

    def reject(self, problem: str, correction: str, unless: Remedy | None = None) -> None:
        """Record a setting that the gate cannot honour. The reader goes on to find the hosts."""
        self.unsupported += (Unsupported(InvalidInput(problem, correction), unless),)

    def reject_demand(self, problem: str, correction: str, unless: Remedy | None = None) -> None:
        """Like `reject`, for a security setting that the gate does not understand."""
        self.unsupported += (Unsupported(InvalidInput(problem, correction), unless, is_doubt=True),)

    def reject_contradictions(self) -> None:
        """Reject a security setting with two values. Drivers disagree on which one wins."""
        first: dict[str, str] = {}
        for name, value in self._pairs:
            letters = re.sub("[^a-z]", "", name.lower())
            if is_about_security(letters) and first.setdefault(letters, value) != value:
                problem = "a security setting appears twice, with different values"
                self.reject_demand(problem, "keep one of them")
                return

    def reject_driver(self, kind: Kind, product: str, advice: str) -> None:
        """Reject a scheme like `amqp+ssl`, for a service whose URLs name no driver."""
        if kind.driver:
            self.reject(f"the gate does not know this variant of {product}", advice)

    def take_password(self, default: Password) -> Password:
        """Remove the parameter `password`. Even an empty one replaces the `default`."""
        return Password(self.pop("password")) if "password" in self else default

    def finish(self, connection: Connection, harmless: Collection[str] = ()) -> Connection:
        """Return a connection with the rejected settings, and the parameters that remain."""
        remaining = self.keys() - map(self._normalised, harmless)
        found: dict[str, Unknown] = {}
        follows_password = False
        for name, value in self._pairs:
            key = self._normalised(name)
            if key in remaining:
                is_word = name.replace("-", "_").isidentifier()
                found[key] = Unknown(name, self[key], follows_password or not is_word)
            follows_password |= password_start(f"{name}={value}") > 0
        return connection._replace(unsupported=self.unsupported, unknown=tuple(found.values()))


def listed(parameters: Iterable[Unknown]) -> str:
    """Return a text for messages, such as "?a=, another parameter"."""
    shown, hidden = [], 0
    for parameter in parameters:
        if parameter.may_be_secret:
            hidden += 1
        else:
            shown.append(f"?{parameter.name}=")
    if hidden == 1:
        shown.append("another parameter" if shown else "a parameter")
    elif hidden > 1:
        shown.append(f"{hidden} other parameters" if shown else f"{hidden} parameters")
    return ", ".join(shown)

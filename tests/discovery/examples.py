"""An application's settings as one line of text, and the targets that the gate builds from them."""

from service_precheck.auto.probes.procedure import plan_of
from service_precheck.core.runtime import Caller
from service_precheck.reading import expanded, parse_all
from service_precheck.targets.common_options import ON_TIMEOUT, TIMEOUT
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target

LOGIN = "DB_USER=app | DB_PASSWORD=pw | DB_NAME=shop"
PG = f"DB_HOST=db | DB_PORT=5432 | {LOGIN}"
SHOP = "postgresql://app:pw@db:5432/shop"


def variables(settings: str) -> dict[str, str]:
    """Return the variables for a text like `A=1 | B=2`."""
    return {
        name: value for name, _, value in (pair.partition("=") for pair in settings.split(" | "))
    }


def nodes(settings: str, *targets: str, has_command: bool = False) -> tuple[Node, ...]:
    environment = variables(settings)
    written = parse_all([(text, "") for text in targets], environment)
    caller = Caller.GATE_WITH_COMMAND if has_command else Caller.GATE
    return expanded(written, environment, caller).members


def first(settings: str, options: str = "") -> str:
    """Return the target `env(NAME)` for the first variable."""
    return f"env({settings.partition('=')[0]}){options}"


def both(settings: str) -> list[list[Target]]:
    """Return the targets of each form for the server in the first variable."""
    name = settings.partition("=")[0]
    found = (target for node in nodes(settings, "auto") for target in leaves(node))
    (named,) = nodes(settings, first(settings))
    return [list(leaves(named)), [target for target in found if name in target.found_in]]


def spelled(targets: list[Target]) -> str:
    return " ".join(target.without(TIMEOUT, ON_TIMEOUT).spelled() for target in targets)


def doubt_in(target: Target) -> str:
    """Return the warning about a password that the gate withholds from a target, or ""."""
    no_login = plan_of(target).no_login
    return no_login.warning if no_login and no_login.is_certain else ""

"""`precheck help [SCHEME|SUBCOMMAND]`: list the subcommands, or show the options of one topic."""

from __future__ import annotations

from collections.abc import Mapping

from service_precheck.arguments import SUBCOMMANDS
from service_precheck.connections.kinds import ALIASES
from service_precheck.core.errors import closest, invalid
from service_precheck.report.scheme_help import scheme_help
from service_precheck.targets import schemes
from service_precheck.targets.advice.foreign_schemes import our_scheme
from service_precheck.targets.groups import AUTO
from service_precheck.targets.masking import mask

from . import gate, subcommands
from .syntax import Syntax

OVERVIEW = """\
Wait for the servers in the environment variables, then start your application:
  precheck auto -- my-app
Also log in, with the user and the password in these variables:
  precheck 'auto#login' -- my-app
Also require something more, such as a migration:
  precheck 'auto#login' 'env(DATABASE_URL)#migration=42' -- my-app

usage: precheck [OPTIONS] TARGET... [-- COMMAND [ARG...]]
       precheck SUBCOMMAND [...]

subcommands:
{subcommands}

`precheck help wait` explains targets, and lists the options and the schemes.
`precheck help postgres` shows the options of a scheme, and an example.
""".format(
    subcommands="\n".join(
        f"  {subcommand:12}{meaning}" for subcommand, meaning in SUBCOMMANDS.items()
    )
)
DESCRIPTION = "Show the options of a SUBCOMMAND, or those of a SCHEME with an example."
SYNTAX = Syntax("precheck help", "[SCHEME|SUBCOMMAND]", DESCRIPTION)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the help for each topic in `arguments`, or else the overview."""
    pages = [_page(topic) for topic, _ in SYNTAX.read(arguments).operands]
    print("\n".join(pages) if pages else OVERVIEW, end="")
    return 0


def _page(topic: str) -> str:
    name = topic.lower().removesuffix("//").removesuffix(":")
    if name == "wait":
        return gate.help_text(gate.WAIT)
    if name == AUTO:
        from service_precheck.targets import auto  # noqa: PLC0415 the gate loads this module

        return scheme_help(auto.SCHEME)
    if name in SUBCOMMANDS:
        syntax: Syntax = subcommands.load(name).SYNTAX
        return syntax.parser().format_help()
    try:
        scheme = schemes.load(name) or schemes.load(our_scheme(name))
    except schemes.Unusable as error:
        problem = f"the package that adds {name}:// does not load: {error}"
        raise invalid(problem, "reinstall or uninstall that package") from None
    if scheme is None:
        similar = closest(name, (*SUBCOMMANDS, *schemes.names(), *ALIASES), 0.7)
        advice = f"did you mean {similar}?" if similar else "precheck help wait lists the schemes"
        raise invalid(f"{mask(topic)!r} is not a scheme or a subcommand", advice)
    return scheme_help(scheme)

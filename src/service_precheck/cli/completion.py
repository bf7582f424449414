"""`precheck completion bash|zsh`: print a script that completes command lines.

The script is that of argcomplete. For each Tab, it runs `precheck`, which calls `complete`.
"""

import argparse
import glob
import os
import re
from collections.abc import Mapping
from pathlib import Path

import argcomplete

from service_precheck.arguments import FROM, GATE, SUBCOMMANDS
from service_precheck.core.errors import invalid
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON
from service_precheck.targets.option import AnyOption
from service_precheck.targets.target import Form
from service_precheck.targets.values import FLAG, PATH

from . import subcommands
from .help import known_words
from .printing import print_result
from .syntax import Syntax

SHELLS = ("bash", "zsh")
DESCRIPTION = """\
Print a script that completes the commands service-precheck and precheck.
Add the line for your shell to its startup file:

  ~/.bashrc                  source <(precheck completion bash)
  ~/.zshrc, after compinit   source <(precheck completion zsh)
"""
SYNTAX = Syntax("completion", "|".join(SHELLS), DESCRIPTION)
# Unlike a shell, argcomplete starts a comment at a # inside a word. So it gets this character.
HIDDEN_HASH = "\x01"


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the completion script for a shell."""
    match SYNTAX.read(arguments).operands:
        case [(shell, _)] if shell in SHELLS:
            script = argcomplete.shellcode(
                [GATE, "precheck"], use_defaults=False, shell=shell, argcomplete_script="precheck"
            )
            return print_result(f"{script}\n", 0)
    advice = f"use one of {', '.join(SHELLS)}"
    raise invalid("the name of the shell is missing or not supported", advice)


def complete() -> int:
    """Send the shell the completions for the line in $COMP_LINE. argcomplete then exits."""
    line = os.environ["COMP_LINE"]
    os.environ["COMP_LINE"] = line.replace("#", HIDDEN_HASH)
    program, *words = re.split(r"\s+", line[: int(os.environ["COMP_POINT"])].lstrip())
    has_subcommands = Path(program).name != GATE
    subcommand = (
        words[0] if has_subcommands and len(words) > 1 and words[0] in SUBCOMMANDS else "wait"
    )
    syntax: Syntax = subcommands.load(subcommand).SYNTAX
    options = {option.name: option for option in syntax.options}

    def choices(prefix: str, action: argparse.Action, **_: object) -> list[str]:
        prefix = prefix.replace(HIDDEN_HASH, "#")
        if action.dest in options:
            return _values(options[action.dest], prefix)
        if has_subcommands and len(words) == 1:
            return [*SUBCOMMANDS, *(_targets(prefix) if prefix else ())]
        return _targets(prefix) if FROM in syntax.options else _operands(subcommand, prefix)

    parser = syntax.parser()
    # A single positional with nargs="*" would end at the first option.
    for number in range(len(words)):
        parser.add_argument(f"operand {number}")
    argcomplete.autocomplete(
        parser,
        always_complete_options=False,
        default_completer=choices,  # type: ignore[arg-type]
        validator=lambda choice, prefix: choice.startswith(prefix.replace(HIDDEN_HASH, "#")),
    )
    return 0


def _operands(subcommand: str, prefix: str) -> list[str]:
    """Return the choices for a subcommand that takes no targets."""
    if subcommand in ("graph", "lint"):
        return _paths(prefix)
    if subcommand == "help":
        return known_words()
    return list(SHELLS) if subcommand == "completion" else []


def _targets(prefix: str) -> list[str]:
    """Return the choices for a target, or for the last member of a group."""
    member = re.split(r"[(,\s]", prefix)[-1] if "(" in prefix else prefix
    typed, choices = _last_part(member)
    return [prefix.removesuffix(typed) + choice for choice in choices]


def _last_part(target: str) -> tuple[str, list[str]]:
    """Return the unfinished scheme, path, option or value of a target, and the choices for it."""
    address, *given = target.split("#")
    name, separator, path = address.partition("://")
    if not separator:
        if not given:
            return address, [f"{name}://" for name in schemes.names()]
        name = "tcp" if ":" in address else "dns"
    try:
        scheme = schemes.load(name)
    except schemes.Unusable:
        scheme = None
    if scheme is None:
        return "", []
    if not given:
        return path, _paths(path) if scheme.form == Form.PATH else []
    options = {option.name: option for option in (*scheme.options, *COMMON)}
    key, equals, value = given[-1].partition("=")
    if equals:
        return value, _values(options[key], value) if key in options else []
    return key, [name if option.kind is FLAG else f"{name}=" for name, option in options.items()]


def _values(option: AnyOption, prefix: str) -> list[str]:
    """Return the choices for the value of an option."""
    shape = option.kind.shape
    if shape == PATH.shape:
        return _paths(prefix)
    return shape.split("|") if "|" in shape or shape.islower() else []


def _paths(prefix: str) -> list[str]:
    paths = glob.glob(glob.escape(prefix) + "*")
    return [f"{path}/" if Path(path).is_dir() else path for path in paths]

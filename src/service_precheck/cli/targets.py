"""The command line of the verbs that take targets.

They read targets from the same places as the gate: the arguments, `--from` or `PRECHECK_FROM`, and
`PRECHECK_TARGETS`. So you can replace `service-precheck` with `precheck check` in a command line. The gate's
other variables have no effect on these verbs.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping

from service_precheck.core.errors import Masked, Mistake, OperatorError
from service_precheck.core.text import escaped
from service_precheck.targets.grammar import TARGETS_VARIABLE, leaves
from service_precheck.targets.target import Option
from service_precheck.targets.values import FLAG

from .gate import OPTIONS, Command, understand, variable

FROM = next(option for option in OPTIONS if option.name == "from")
MISTAKE = 2
_SHORT = ("namespace", "output")


def understood(
    verb: str,
    purpose: str,
    table: tuple[Option, ...],
    arguments: list[str],
    environment: Mapping[str, str],
    *,
    probed: bool = False,
) -> Command | int:
    """Return the parsed command line of a verb, or an exit status if there is nothing to do.

    There is nothing to do after `--help` and after mistakes, which this function prints. `purpose` is the
    text of the help. With `probed`, the variables for the targets' passwords must be set.
    """
    program = f"precheck {verb}"
    # Many tools have an option `-h HOST`. It must not look like a successful check.
    if "--help" in arguments or arguments[-1:] == ["-h"]:
        sys.stdout.write(help_text(verb, purpose, table))
        sys.stdout.write(
            f"\nLike the gate, it also reads targets from ${TARGETS_VARIABLE}, one per line.\n"
        )
        return 0
    targets = {k: v for k, v in environment.items() if k in (TARGETS_VARIABLE, variable(FROM))}
    try:
        command = understand(
            with_long_options(arguments, table),
            targets,
            table,
            program,
            variables=environment,
            probed=probed,
        )
        if command.command:
            right = "use service-precheck TARGET... -- COMMAND"
            raise OperatorError(
                (Mistake(Masked("--"), f"precheck {verb} cannot run a command", right),)
            )
    except OperatorError as error:
        count = len(error.mistakes)
        sys.stderr.write(f"{program}: {count} mistake{'s' * (count > 1)} in the input\n")
        sys.stderr.writelines(f"  {mistake}\n" for mistake in error.mistakes)
        return MISTAKE
    for target in leaves(command.root):
        for note in target.notes:
            sys.stderr.write(f"{program}: note: {target.name}: {escaped(note)}\n")
    return command


def with_long_options(arguments: list[str], table: tuple[Option, ...]) -> list[str]:
    """Return the arguments with `--namespace` and `--output` in place of kubectl's `-n` and `-o`."""
    names = {f"-{row.name[0]}": f"--{row.name}" for row in table if row.name in _SHORT}
    words = []
    for word in arguments:
        long, value = names.get(word[:2]), word[2:].removeprefix("=")
        words.append(f"{long}{value and f'={value}'}" if long else word)
    return words


def help_text(verb: str, purpose: str, table: tuple[Option, ...], argument: str = "TARGET") -> str:
    """Return the text of a verb's `--help`."""
    rows = []
    for option in table:
        shape = "" if option.kind is FLAG else f" {option.kind.shape}"
        default = option.default_text()
        usual = f" (default: {default})" if default else ""
        rows.append(f"  --{option.name}{shape}\n          {option.meaning}{usual}\n")
    return (
        f"usage: precheck {verb} [OPTIONS] {argument}...\n\n{purpose}\n\noptions:\n{''.join(rows)}"
        "  -h, --help\n"
    )

"""The description of a command. Its parser, help, completion and documentation come from it."""

from collections.abc import Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from service_precheck.arguments import (
    ENV_FILE,
    FROM,
    GATE,
    GATE_OPTIONS,
    HELP_COLUMNS,
    Arguments,
    add_option,
    read_arguments,
    variable,
)
from service_precheck.core.errors import InvalidInput, Masked, UsageError
from service_precheck.core.runtime import Caller
from service_precheck.core.text import escaped
from service_precheck.reading import expanded
from service_precheck.system.environment import command_name
from service_precheck.targets.groups import AUTO, Group, leaves, settings_used
from service_precheck.targets.option import AnyOption

from .printing import print_error, wrapped_for_terminal
from .sources import Request, read_request

if TYPE_CHECKING:
    from argparse import ArgumentParser


class HelpRequested(Exception):
    """Raised if the command line of a subcommand contains `--help`."""


class Syntax(NamedTuple):
    """A subcommand's name and options, and the parts of its help. Lines have at most 80 columns."""

    subcommand: str
    usage: str
    description: str
    options: tuple[AnyOption, ...] = ()
    runs_command: bool = False

    @property
    def program(self) -> str:
        """The command as it was typed, such as `kubectl precheck why`."""
        command = command_name()
        return command if command == GATE else f"{command} {self.subcommand}"

    def parser(self) -> ArgumentParser:
        """Return the parser for the help and for completion."""
        import argparse  # noqa: PLC0415 most starts do not need it

        parser = argparse.ArgumentParser(
            self.program,
            usage=f"{self.program} {self.usage}",
            description=self.description,
            formatter_class=partial(argparse.RawDescriptionHelpFormatter, width=HELP_COLUMNS),
            add_help=False,
            allow_abbrev=False,
        )
        for option in self.options:
            meaning = option.meaning
            if remarks := option.remarks():
                meaning += f" ({'; '.join(remarks)})"
            if self.options == GATE_OPTIONS:
                meaning += f" [{variable(option)}]"
            add_option(parser, option, meaning)
        parser.add_argument("-h", "--help", action="store_true", help="show this help")
        if self.options == GATE_OPTIONS:
            parser.add_argument("--version", action="store_true", help="show the version")
        if FROM in self.options:
            parser.epilog = "$PRECHECK_TARGETS adds more targets, one per line."
        return parser

    def read(self, arguments: list[str]) -> Arguments:
        """Read the command line of a subcommand. Raises HelpRequested and UsageError."""
        parsed = self._parse(arguments, {})
        if parsed.errors:
            raise UsageError(*parsed.errors)
        return parsed

    def read_targets(
        self,
        arguments: list[str],
        environment: Mapping[str, str],
        *,
        probed: bool = False,
        explained: bool = False,
    ) -> Request:
        """Like `read`, for a subcommand that takes targets and variables as the gate does.

        The gate's other variables have no effect. If the targets will be `probed`, the variables
        for their passwords must be set. If they will be `explained`, the gate may skip them, and
        notes show which values outrank others.
        """
        parsed = self._parse(arguments, environment)
        if paths := parsed.options.get(ENV_FILE.name):
            from . import env_files  # noqa: PLC0415 it loads a library

            environment = env_files.load(paths, environment, shows_overrides=explained)
            if explained:
                env_files.warn_about_outranked(paths)
            parsed = self._parse(arguments, environment)
        request = read_request(
            self.program, arguments, parsed, environment, probed=probed, allows_skipping=explained
        )
        self._print_notes(settings_used(request.root))
        self._print_notes(
            (target.name, note) for target in leaves(request.root) for note in target.notes
        )
        return request

    def expand(self, request: Request, caller: Caller) -> Group:
        """Replace `auto` with the targets that it finds, and print its notes."""
        root = expanded(request.root, request.environment, caller)
        self._print_notes((AUTO, note) for note in root.notes)
        found = (target for target in leaves(root) if target.found_in)
        self._print_notes((target.name, note) for target in found for note in target.notes)
        return root

    def _print_notes(self, notes: Iterable[tuple[str, str]]) -> None:
        for name, note in notes:
            print_error(wrapped_for_terminal(f"{self.program}: note: {name}: {escaped(note)}\n"))

    def _parse(self, arguments: list[str], environment: Mapping[str, str]) -> Arguments:
        shared = {name: environment.get(name, "") for name in map(variable, (FROM, ENV_FILE))}
        parsed = read_arguments(arguments, self.program, self.options, shared)
        if parsed.wants_help:
            raise HelpRequested
        if "--" in arguments and not self.runs_command:
            problem = "this subcommand cannot run a command"
            advice = "use precheck [TARGET...] -- COMMAND"
            parsed.errors.append(InvalidInput(problem, advice, given=Masked("--")))
        return parsed

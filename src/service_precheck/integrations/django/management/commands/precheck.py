"""`manage.py precheck`: the gate, with the targets from the settings."""

import os
from argparse import ArgumentParser
from collections.abc import Mapping
from functools import partial
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import DEFAULT_DB_ALIAS, connections

from service_precheck.arguments import GATE_OPTIONS, read_gate_arguments
from service_precheck.cli import gate
from service_precheck.core.errors import UsageError
from service_precheck.engine.state import ExitStatus
from service_precheck.integrations.django.databases import check_migrations
from service_precheck.integrations.django.project import as_target, read_project, require_known
from service_precheck.reading import expanded
from service_precheck.report import output
from service_precheck.system import signals

OPTIONS = [option for option in GATE_OPTIONS if option.name in ("timeout", "interval", "output")]
VERBOSITY = {0: ["--quiet"], 2: ["--verbose"], 3: ["--verbose"]}


class Command(BaseCommand):
    """Exits as the gate does. In `call_command`, it returns or raises CommandError instead."""

    help = "Wait until the databases, the caches and Celery's broker are ready."
    # System checks may connect to the database.
    requires_system_checks = ()
    _owns_process = False

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Declare the options."""
        for option in OPTIONS:
            parser.add_argument(f"--{option.name}", metavar=option.kind.shape, help=option.meaning)
        parser.add_argument(
            "--migrations", action="store_true", help="also wait until all migrations are applied"
        )
        parser.add_argument(
            "--database", default=DEFAULT_DB_ALIAS, help="the database for --migrations"
        )

    def run_from_argv(self, argv: list[str]) -> None:
        """Run from the command line."""
        self._owns_process = True
        signals.install_handlers()
        super().run_from_argv(argv)

    def handle(self, **options: object) -> None:
        """Wait for the dependencies."""
        if self._owns_process:
            self.stdout.flush()
            gate.exit_after(partial(_wait, options))
        if (status := _wait(options)) != ExitStatus.OPEN:
            raise CommandError("the dependencies are not ready", returncode=status)


def _wait(options: Mapping[str, Any]) -> ExitStatus:
    words = [
        f"--{row.name}={options[row.name]}" for row in OPTIONS if options[row.name] is not None
    ]
    parsed = read_gate_arguments(words + VERBOSITY.get(options["verbosity"], []), os.environ)
    try:
        if parsed.errors:
            raise UsageError(*parsed.errors)
        require_known([options["database"]], list(connections), "--database")
        project = read_project(allows_skipping=True)
        if options["migrations"]:
            check = partial(check_migrations, options["database"])
            project.targets.append(as_target(check, "migrations"))
        root = expanded(project.root(), os.environ)
    except UsageError as error:
        return gate.report_errors(error, parsed.options)
    for note in project.notes:
        output.write(output.STDERR, f"precheck: note: {note}\n")
    return gate.wait(root, parsed.options, is_in_ci=gate.runs_in_ci(os.environ)).status

"""Run the readers of repositories, settings, annotations and migrations on any input."""

import contextlib
import io
import json
import math
import re
import tempfile
from pathlib import Path
from unittest import mock

from service_precheck import reading
from service_precheck.arguments import (
    ANNOTATIONS_OPTION,
    GATE,
    WAIT_FOR,
    read_gate_arguments,
)
from service_precheck.auto.planning.found_targets import discover
from service_precheck.catalogue.lookup import BACKING_SERVICES
from service_precheck.cli import graph, lint
from service_precheck.cli.sources import TARGETS_FILE, read_request, unparsed_targets
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.core.file_settings import NO_FILES
from service_precheck.discovery.files import with_file
from service_precheck.formats.text import InvalidText, decoded
from service_precheck.migrations.check import check_migrations
from service_precheck.migrations.tools import BY_NAME
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.report.words import opened_unchecked
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.needs.waits import waits
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.auto import LOGIN, merged
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target
from tests.fuzz.trees import files_in, unpacked

# The fuzzer cannot change these files, so it cannot move a secret to a public place.
_PLANTED = {
    "app/secret.yaml": b"""{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {
        PASSWORD: s3cret, URL: "postgres://app:s3cret@db/s3cret", values.yaml: "a: s3cret"}}""",
}
# The variables of the application whose pod has the annotation.
_VARIABLES = {
    "HOST": "db",
    "PORT": "5432",
    "PASSWORD": "s3cret",
    "URL": "postgres://app:s3cret@db/shop",
    "PROGRAM": "exec:///bin/true",
    "SCHEME": "exec",
}
_COMMANDS = (
    *((lint.run, [f"--output={name}"]) for name in lint.FORMATS),
    *((graph.run, [f"--output={name}"]) for name in graph.FORMATS),
)


def repository(tree: bytes, step: int = 3) -> str:
    """Run lint and graph on some files, and return the output."""
    output = io.StringIO()
    with (
        unpacked(files_in(tree) | _PLANTED),
        contextlib.redirect_stdout(output),
        contextlib.redirect_stderr(output),
    ):
        # To save time, only one command in `step` runs.
        for run, options in _COMMANDS[len(tree) % step :: step]:
            try:
                run([*options, "."], {})
            except UsageError as error:
                print(error)
    return _safe(output.getvalue())


def _safe(text: str) -> str:
    """Return an output. Fail if it contains a secret, or a character that controls a terminal."""
    assert "s3cret" not in text, "a secret is in the output"
    assert not re.search("[\0\x1b\u202e\ud800-\udfff]", text), "the output is not escaped"
    return text


def _with_password(data: bytes) -> bytes:
    """Expand the word DATABASE. The fuzzer can move this URL, but cannot take its password out."""
    return data.replace(b"s3cret", b"other").replace(b"DATABASE", b"postgres://app:s3cret@db")


def settings(data: bytes) -> str:
    """Give `auto` a text as variables, and as a file of each format. Return what it finds."""
    text = _with_password(data).decode(errors="surrogateescape")
    lines = (line.partition("=") for line in text.split("\n"))
    inputs = [({name: value for name, _, value in lines}, NO_FILES)]
    shown = []
    for path in ("a.yaml", "a.json", "a.toml", "a.ini", "a.properties", ".env"):
        try:
            inputs.append(({}, with_file(NO_FILES, path, decoded(_with_password(data)), {})))
        except InvalidText as error:
            shown.append(str(error))
    allowed = {name for service in BACKING_SERVICES for name in service.schemes}
    allowed |= {"tcp", "tls", "http", "https"}
    own_options = {"tls", "insecure", "srv"}
    for values, files in inputs:
        found = discover(values, merged(()).with_option(LOGIN, False), (), None, files=files)
        shown += [*found.skipped, *map(str, found.skipped.values())]
        for node in discover(values, merged(()), (), None, files=files).targets:
            assert all(target.scheme.name not in ("exec", "file") for target in leaves(node))
            shown += [str(node), *(note for target in leaves(node) for note in target.notes)]
        for node in found.targets:
            for target in leaves(node):
                assert target.scheme.name in allowed
                assert own_options.issuperset(dict(target.given))
                assert target.user + target.password.reveal() + target.path in ("", "/")
                shown += [target.spelled(), *target.found_in]
    return _safe(" ".join(shown))


def annotation(data: bytes) -> str:
    """Read an annotation as the gate does. Return the error or the targets."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, TARGETS_FILE).write_bytes(_with_password(data))
        _safe(opened_unchecked("incident", unparsed_targets(folder)))
        arguments = [ANNOTATIONS_OPTION, folder]
        parsed = read_gate_arguments(arguments, {})
        try:
            request = read_request(
                GATE, arguments, parsed, _VARIABLES, probed=True, allows_skipping=True
            )
        except UsageError as error:
            return _safe(str(error))
    assert not request.command
    assert all(leaf.scheme.name != "exec" for leaf in leaves(request.root))
    return _safe(str(request.root))


def annotated_pod(data: bytes) -> str:
    """Read an annotation as lint and graph do. Return their output."""
    text = _with_password(data).decode(errors="replace")
    variables = [{"name": name, "value": value} for name, value in _VARIABLES.items()]
    secret = {"name": "SECRET_URL", "valueFrom": {"secretKeyRef": {"name": "login", "key": "URL"}}}
    pod: dict[str, object] = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "web", "annotations": {WAIT_FOR: text}},
        "spec": {"containers": [{"name": "web", "image": "web", "env": [*variables, secret]}]},
    }
    workload = parse_object(Document(pod, "default"))
    assert isinstance(workload, Workload)
    for wait in waits(workload, Stack([workload])):
        assert all(leaf.scheme.name != "exec" for leaf in leaves(wait.node))
    return repository(b"==> app/pod.yaml <==\n" + json.dumps(pod).encode())


def migrations(tree: bytes) -> str:
    """Compare folders with tables. Each tool has a folder, and its rows in `TOOL.csv`."""
    files = files_in(tree)
    results = []
    with unpacked(files):
        for name, tool in BY_NAME.items():
            folder = "django/*/migrations" if name == "django" else name
            option = f"migration-dir={folder}" if tool.files else f"migration={tool.example_id}"
            if tool.history is None:
                option += "#on-unknown-revision=wait"
            target = reading.parse(f"postgresql://app@db/shop#migration-tool={name}#{option}")
            assert isinstance(target, Target)
            session = mock.Mock(peer="db", missing_table_hint="")
            session.list_columns.return_value = [
                ("public", tool.table, value.split()[0], "t", "t", "t")
                for value in (*tool.values, *tool.other_columns)
            ]
            rows = files.get(f"{name}.csv", b"").decode(errors="replace").split()
            session.select.return_value = [row.split(",") for row in rows]
            try:
                results.append(check_migrations(target, session, Attempt(math.inf, Shared())))
            except NotReady as error:
                results.append(error.verdict.seen)
            except UsageError as error:
                results.append(str(error))
    return "\n".join(results)

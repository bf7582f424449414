"""Run the readers of repositories, settings, annotations and migrations on any input."""

from __future__ import annotations

import contextlib
import io
import json
import math
import re
import tarfile
import tempfile
from collections.abc import Sequence
from pathlib import Path, PurePosixPath
from unittest import mock

from service_precheck.cli import graph, lint, stacks, suggest
from service_precheck.cli.annotations import TARGETS_FILE, unparsed_targets
from service_precheck.cli.sources import read_request
from service_precheck.command_line import (
    ANNOTATIONS_OPTION,
    GATE,
    WAIT_FOR,
    read_gate_arguments,
)
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.kubernetes.objects import part
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.probing.migrations.check import check_migrations
from service_precheck.probing.migrations.tools import BY_NAME
from service_precheck.report.words import opened_unchecked
from service_precheck.stack.inputs import editing
from service_precheck.stack.inputs.argo_cd.patterns import matches_file, matches_folder
from service_precheck.stack.inputs.boundary import Boundary
from service_precheck.stack.inputs.documents import InvalidYaml, listed, load_first, load_values
from service_precheck.stack.inputs.helm import versions
from service_precheck.stack.inputs.helm.cleaning import repeatable
from service_precheck.stack.inputs.helm.ignore import IgnoreRules
from service_precheck.stack.inputs.settings import FILE_NAME, read_settings
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.needs.waits import waits
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.system import programs
from service_precheck.targets.groups import leaves
from service_precheck.targets.parsing import grammar
from service_precheck.targets.target import Target
from tests.fuzz.trees import files_in, unpacked

# The fuzzer cannot change these files, so it cannot move a secret to a public place.
_PLANTED = {
    "../outside": b"{apiVersion: v1, kind: Service, metadata: {name: s3cret-outside}}",
    ".env": b"PASSWORD=s3cret\nURL=postgres://app:s3cret@db/s3cret\n",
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
    *((suggest.run, [f"--output={name}", "--services"]) for name in suggest.FORMATS),
    (suggest.run, ["--write", "--image=gate:1"]),
)


def repository(tree: bytes, step: int = 3) -> str:
    """Run lint, graph and suggest on some files, and return the output."""
    output = io.StringIO()
    with (
        unpacked(files_in(tree) | _PLANTED),
        mock.patch.multiple(programs, find=str, run=_echo),
        # Only the main thread may set the handlers of signals.
        mock.patch("service_precheck.system.signals.postponed", contextlib.nullcontext),
        contextlib.redirect_stdout(output),
        contextlib.redirect_stderr(output),
    ):
        # To save time, the commands share one reading, and only one in `step` runs.
        reader = stacks.reader_for("", lint.SYNTAX.read(["."]))
        with mock.patch.object(stacks, "Reader", return_value=reader):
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
    """Read `.precheck.yaml`. Return the error, or the warnings and targets."""
    with unpacked({FILE_NAME: _with_password(data)}):
        try:
            found = read_settings(Boundary(["."]))
        except UsageError as error:
            return _safe(str(error))
    texts = list(found.unmatched([], set()))
    for entry in found.workloads:
        for pattern in (entry.workloads, *entry.require, *entry.ignore):
            pattern.matches("shop/deployment/api")
        # `suggest` writes these into manifests.
        texts += (target.text for target in entry.wait_for)
    return _safe("\n".join(texts))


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
    """Read an annotation as lint, graph and suggest do. Return their output."""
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


def _echo(words: Sequence[str], variables: dict[str, str], _limits: object) -> programs.Completed:
    """Replace Helm and kustomize, which are too slow. Print their input as it is."""
    top = Path(variables["TMPDIR"])
    files = {path: path.read_bytes() for path in sorted(top.rglob("*")) if path.is_file()}
    assert "s3cret" not in str(words), "a secret is in a command line"
    assert b"s3cret-outside" not in b"".join(files.values()), "the copy has a file from outside"
    if words[0] == "kustomize":
        output = b"".join(data for path, data in files.items() if path.match("resources*"))
    else:
        with tarfile.open(words[-1]) as chart:
            templates = [chart.extractfile(item) for item in chart if "/templates/" in item.name]
            output = b"\n---\n".join(file.read() for file in templates if file)
    return programs.Completed(0, output.decode(errors="replace"), "")


def edit(data: bytes) -> None:
    """Add a folder to a kustomization. All other values must stay as they are."""
    text = data.decode(errors="replace") + "\n"
    try:
        (before,) = load_values(text)
    except (InvalidYaml, ValueError):
        return
    with contextlib.suppress(editing.NotEditable):
        after = part(load_first(editing.with_folder(text, "components", "gates")))
        *kept, added = listed(after.pop("components"))
        assert added in ("gates", "./gates")
        assert kept == listed(part(before).pop("components", None))
        assert after == before


def patterns(data: bytes) -> None:
    """Use a text as each kind of pattern. Its last line is the version or the path to match."""
    pattern, _, subject = data.decode(errors="replace").rpartition("\n")
    assert versions.best_match(pattern, [subject, "1.2.3"]) in (subject, "1.2.3", None)
    IgnoreRules(pattern).excludes(subject, is_folder=True)
    matches_file(PurePosixPath(subject), pattern)
    matches_folder(PurePosixPath(subject), pattern)
    repeatable(pattern)


def migrations(tree: bytes) -> str:
    """Compare folders with tables. Each tool has a folder, and its rows in `TOOL.csv`."""
    files = files_in(tree)
    results = []
    with unpacked(files):
        for name, tool in BY_NAME.items():
            option = f"migration-dir={name}" if tool.files else f"migration={tool.example_id}"
            if tool.history is None:
                option += "#on-unknown-revision=wait"
            target = grammar.parse(f"postgresql://app@db/shop#{option}")
            assert isinstance(target, Target)
            session = mock.Mock(peer="db", missing_table_hint="")
            session.list_columns.return_value = [
                ("public", tool.table, value.split()[0], "t", "t", "t") for value in tool.values
            ]
            rows = files.get(f"{name}.csv", b"").decode(errors="replace").split()
            session.select.return_value = [row.split(",") for row in rows]
            try:
                results.append(check_migrations(target, session, Attempt(math.inf, Shared())))
            except NotReady as error:
                results.append(error.verdict.seen)
    return "\n".join(results)

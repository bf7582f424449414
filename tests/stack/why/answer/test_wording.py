"""The only tests that pin the wording and the layout of `why`.

They check the answers in `wording.md` and in the documentation. With `PRECHECK_SNAPSHOTS=write`,
they renew them.
"""

import dataclasses
import os
import re
from functools import partial
from pathlib import Path

import pytest

from harness.transcripts import COLUMNS
from service_precheck.stack.why.answer import show
from tests.stack.snapshot import Snapshot
from tests.stack.why.releases import apply, chain
from tests.stack.why.situations import broken_alternatives, stuck_rollout

ROOT = Path(__file__).parents[4]
# The width of the terminal that each page shows, or 0 for a pipe.
PAGES = {
    "tests/stack/why/answer/wording.md": 0,
    "docs/guides/gitops.md": COLUMNS,
    "docs/guides/runbook.md": COLUMNS,
}
EXAMPLE = re.compile(
    r"(?P<marker><!-- why:(?P<stack>\S+) (?P<arguments>[^>]*)-->)\n```console\n.*?```", re.DOTALL
)


def blocked_update() -> Snapshot:
    snapshot = Snapshot.of("all-is-up")
    apply(chain(snapshot, target=""), snapshot.manifest("Deployment", "orders"))
    return snapshot


def forbidden_ingresses() -> Snapshot:
    snapshot = Snapshot.of("all-is-up")
    snapshot.forbidden.add("ingresses")
    return snapshot


def old_containerd() -> Snapshot:
    return Snapshot.read(ROOT / "tests/stack/why/pods/containerd-1.6.jsonl")


# An example names one of these, or the number of a stack.
SITUATIONS = {
    "blocked-update": blocked_update,
    "broken-alternatives": broken_alternatives,
    "forbidden-ingresses": forbidden_ingresses,
    "old-containerd": old_containerd,
    "stuck-rollout": stuck_rollout,
}


def renewed(example: re.Match[str], columns: int) -> str:
    """Return an example with the answer that `why` gives now."""
    stack, arguments = example["stack"], example["arguments"].strip()
    snapshot = SITUATIONS[stack]() if stack in SITUATIONS else Snapshot.of(stack)
    question, _, output = arguments.partition(" -o ")
    formats = {
        "": partial(show.text, columns=columns),
        "json": show.as_json,
        "mermaid": show.mermaid,
    }
    lines = formats[output](snapshot.answer(question))
    command = f"$ kubectl precheck why {arguments}".strip()
    text = "\n".join((example["marker"], "```console", command, *lines, "```"))
    if without_noise(text) == without_noise(example[0]):
        return example[0]
    return text


def without_noise(text: str) -> str:
    """Remove what differs between two snapshots: times, addresses and the suffixes of pods."""
    return re.sub(r"\d+ (s|min)\b|\d+(\.\d+){3}(:\d+)?|-\w{8,10}-\w{5}\b", "...", text)


@pytest.mark.parametrize("page", PAGES)
def test_whole_answers(page: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each example is a real answer."""
    # After `make names`, advice would link to the site instead of a file.
    monkeypatch.setattr("service_precheck.core.project.IS_PUBLISHED", False)
    path = ROOT / page
    real, count = EXAMPLE.subn(partial(renewed, columns=PAGES[page]), path.read_text())
    assert count == real.count("<!-- why:") > 0
    if os.environ.get("PRECHECK_SNAPSHOTS") == "write":
        path.write_text(real)
    assert path.read_text() == real, "to accept this, set PRECHECK_SNAPSHOTS=write"


def test_a_command_in_a_note_can_be_pasted() -> None:
    """A shell joins its lines again."""
    command = f"kubectl annotate pods {'shop-69d96fd96f-9hq27 ' * 4}--overwrite open=REASON"
    answer = dataclasses.replace(
        Snapshot.of("all-is-up").answer(""), notes=(f"So, run: {command}",)
    )
    lines = list(show.text(answer, COLUMNS))
    assert max(map(len, lines)) <= COLUMNS
    pasted = "\n".join(lines).partition("run:\n")[2]
    assert "\n" not in pasted.replace("\\\n", "")
    assert pasted.replace("\\\n", "").split() == command.split()


def test_a_note_about_kubectl_is_not_a_command() -> None:
    """It stays a sentence."""
    note = "Cannot tell whether shop is up: kubectl cannot list pods."
    answer = dataclasses.replace(Snapshot.of("all-is-up").answer(""), notes=(note,))
    assert note in show.text(answer, COLUMNS)

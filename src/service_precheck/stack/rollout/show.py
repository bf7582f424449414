"""Show the progress and the result of a wait. All text from the cluster is escaped here."""

import json
import shutil
from collections.abc import Callable, Iterator

from service_precheck.core.errors import UsageError
from service_precheck.core.text import escaped, listed, seconds
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.why.answer import show
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.headline import MAX_CAUSES, headline
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.search.walk import only_broken

from .follow import Ending, Result
from .look import Look
from .release import Release

VERSION = 1
# A CI system may end a job that prints nothing.
REPEAT_SECONDS = 60
_MAX_LINE = 2000
_ENDINGS = {
    Ending.LASTING_CAUSE: "stopped, because the release will not come up without a fix",
    Ending.PROGRESS_DEADLINE: "stopped, because a Deployment has exceeded progressDeadlineSeconds",
    Ending.TIMEOUT: "timed out",
}


class Lines:
    """Prints a line for each change, and one each minute. A terminal also gets a live line."""

    def __init__(self, write: Callable[[str], None], *, is_terminal: bool) -> None:
        self._write = write
        self._is_terminal = is_terminal
        self._state: object = None
        self._line = ""
        self._printed_at = 0.0
        self._waiting = ""
        self._live = ""

    def begin(self, release: Release) -> None:
        """Name the workloads."""
        for namespace in release.namespaces:
            own = (item for item in release.workloads if item.namespace == namespace)
            self._print(0, f"following {listed(own)} in the namespace {namespace}")
        for workload, reason in release.ignored.items():
            self._print(0, f"ignoring {workload}, because {reason}")

    def update(self, elapsed: float, look: Look) -> None:
        """Print the causes if they have changed."""
        total = len(look.release.workloads)
        count = f"{total - len(look.down)} of {total} up"
        causes = [item.cause for item in only_broken(look.explanations) or look.explanations]
        sentences = [
            cause.sentence + (f" [{cause.kind}]" if cause.kind is not CauseKind.STARTING else "")
            for cause in causes[:MAX_CAUSES]
        ]
        if more := causes[MAX_CAUSES:]:
            sentences.append(f"and {len(more)} more")
        self._waiting = f"{count}; waiting for {first_few([item.name for item in look.down])}"
        self._line = f"{count}: {'; '.join(sentences)}" if causes else self._waiting
        # Sentences may contain durations, which are not changes.
        self._print_change(elapsed, (set(look.down), {(c.kind, c.objects) for c in causes}))

    def fail(self, elapsed: float, error: UsageError) -> None:
        """Print why the cluster is unreadable."""
        self._line = f"trying again: {error.errors[0].problem}"
        self._print_change(elapsed, None)

    def tick(self, elapsed: float) -> None:
        """Update the live line, or repeat the last one after a minute."""
        if self._is_terminal:
            self._show_live(_stamped(elapsed, self._waiting))
        elif elapsed >= self._printed_at + REPEAT_SECONDS:
            self._print(elapsed, self._line)

    def end(self, result: Result) -> None:
        """Say why the wait has ended."""
        if result.ending is not Ending.UP:
            self._print(result.seconds, _ENDINGS[result.ending])
            self._write("\n")

    def close(self) -> None:
        """Remove the live line."""
        self._show_live("")

    def _print_change(self, elapsed: float, state: object) -> None:
        if state != self._state:
            self._state = state
            self._print(elapsed, self._line)

    def _print(self, elapsed: float, line: str) -> None:
        self._show_live("")
        self._write(f"{_stamped(elapsed, line)}\n")
        self._printed_at = elapsed

    def _show_live(self, line: str) -> None:
        line = line[: shutil.get_terminal_size().columns - 1]
        if line != self._live:
            self._write(f"\r{line:{len(self._live)}}" + ("" if line else "\r"))
            self._live = line


def _stamped(elapsed: float, line: str) -> str:
    minutes, rest = divmod(int(elapsed), 60)
    return f"{minutes:2}:{rest:02}  {escaped(line, _MAX_LINE)}"


def text(_release: Release, result: Result) -> Iterator[str]:
    """Yield the lines of the result for people. The first is the headline."""
    if result.answer:
        yield from show.text(result.answer)
    else:
        yield _success(result)


def as_json(release: Release, result: Result) -> Iterator[str]:
    """Yield the lines of the result for programs. docs/schemas/rollout-v1.json describes it."""
    answer = result.answer
    document = {
        "v": VERSION,
        "result": result.ending,
        "answer": headline(answer) if answer else _success(result),
        "seconds": round(result.seconds, 1),
        "workloads": list(map(_full_name, release.workloads)),
        "ignored": list(map(_full_name, release.ignored)),
        "why": show.document(answer) if answer else None,
    }
    yield json.dumps(document, indent=2)


def _success(result: Result) -> str:
    return f"The release is up after {seconds(round(result.seconds))}."


def _full_name(workload: Reference) -> str:
    return f"{workload.namespace}/{workload}"

"""Show the progress of a wait: a line for each change, and a live line in a terminal."""

import math
from collections import defaultdict
from collections.abc import Callable
from itertools import batched

from service_precheck.core.errors import UsageError
from service_precheck.core.text import counted, duration, escaped, listed
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.rollout.follow import Ending, Result
from service_precheck.stack.rollout.look import Look
from service_precheck.stack.rollout.release import Stage
from service_precheck.stack.rollout.states.status import State
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.headline import MAX_CAUSES
from service_precheck.stack.why.answer.show import paragraph
from service_precheck.stack.why.search.walk import only_broken

# A CI system may end a job that prints nothing.
REPEAT_SECONDS = 60
_NAMES_IN_A_LINE = 12
_ENDINGS = {
    Ending.LASTING_CAUSE: "stopped, because the release will not come up without a fix",
    Ending.PROGRESS_DEADLINE: "stopped, because a Deployment has exceeded progressDeadlineSeconds",
    Ending.TIMEOUT: "timed out",
    Ending.HELM_FAILED: "Helm has failed",
    Ending.INTERRUPTED: "interrupted",
}


class Lines:
    """Prints a line for each change, and one each minute. `columns` is a terminal's width, or 0."""

    def __init__(self, write: Callable[[str], None], columns: int) -> None:
        self._write = write
        self._columns = columns
        self._has_begun = False
        self._state: object = None
        self._line = self._cause = "waiting for Helm"
        self._stop = self._timeout = math.inf
        self._printed_at = 0.0
        self._live = ""
        self._remarks: set[str] = set()

    def update(self, elapsed: float, look: Look) -> None:
        """Name the objects after the first look, and print the causes if they have changed."""
        revision = look.release.revision
        if revision:
            root = revision.root
            words = (
                f"following {revision.commit[:7]} through {root} in the namespace {root.namespace}"
            )
            self._remark(elapsed, words)
            if revision.later:
                self._remark(elapsed, f"following the later commit {revision.later[:7]} instead")
        elif not self._has_begun:
            self._has_begun = True
            self._list_objects(elapsed, look)
        states = [status.state for status in look.statuses.values()]
        causes = [item.cause for item in only_broken(look.explanations) or look.explanations]
        sentences = [
            cause.sentence + (f" [{cause.kind}]" if cause.kind is not CauseKind.STARTING else "")
            for cause in causes[:MAX_CAUSES]
        ]
        if more := causes[MAX_CAUSES:]:
            sentences.append(f"and {len(more)} more")
        self._cause = "; ".join(sentences) or "waiting for Helm"
        count = f"{states.count(State.UP)} of {len(states)} up: " if look.release.members else ""
        self._line = count + self._cause
        if causes or look.release.stage is Stage.WORKING:
            # Sentences may contain durations, which are not changes.
            facts = {(cause.kind, cause.objects) for cause in causes}
            holds = {hold.words for hold in look.release.holds if hold.resource in look.down}
            self._print_change(elapsed, (set(look.down), facts, holds))
        for hold in look.release.holds:
            if hold.advice and hold.kind is CauseKind.STARTING:
                self._remark(elapsed, f"  {hold.advice}")

    def _remark(self, elapsed: float, line: str) -> None:
        """Print a line only once."""
        if line not in self._remarks:
            self._remarks.add(line)
            self._print(elapsed, line)

    def _list_objects(self, elapsed: float, look: Look) -> None:
        groups: dict[str, dict[State, list[Reference]]] = defaultdict(lambda: defaultdict(list))
        for member in look.release.members:
            item, status = member.reference, look.statuses.get(member.reference)
            if status or member.hook:
                groups[item.namespace][status.state if status else State.NOT_APPLIED].append(item)
        for namespace, by_state in groups.items():
            count = counted(sum(map(len, by_state.values())), "object")
            self._print(elapsed, f"following {count} in the namespace {namespace}")
            for state in State:
                for names in batched(by_state[state], _NAMES_IN_A_LINE, strict=False):
                    self._print(elapsed, f"  {state.replace('-', ' ')}: {listed(names)}")
        for item, reason in look.ignored.items():
            self._print(elapsed, f"ignoring {item}, because {reason}")

    def expect(self, stop: float, timeout: float) -> None:
        """Note when a cause will have lasted unless something changes, and the timeout."""
        self._stop, self._timeout = stop, timeout

    def fail(self, elapsed: float, error: UsageError) -> None:
        """Print why the cluster is unreadable."""
        self._line = self._cause = f"trying again: {error.errors[0].problem}"
        self._print_change(elapsed, "unreadable")

    def tick(self, elapsed: float) -> None:
        """Update the live line, or repeat the last one after a minute."""
        if self._columns:
            self._show_live(_stamp(elapsed) + escaped(self._forecast(elapsed) + self._cause))
        elif elapsed >= self._printed_at + REPEAT_SECONDS:
            self._print(elapsed, self._line)

    def _forecast(self, elapsed: float) -> str:
        if self._stop < elapsed:
            return "stops at the next failure: "
        if self._stop < self._timeout:
            return f"stops in {duration(self._stop - elapsed)}: "
        if elapsed <= self._timeout < math.inf:
            return f"times out in {duration(self._timeout - elapsed)}: "
        return ""

    def end(self, result: Result) -> None:
        """Say why the wait has ended."""
        self.clear()
        if result.ending in _ENDINGS:
            self._print(result.seconds, _ENDINGS[result.ending])
            self._write("\n")

    def wait_for_helm(self, elapsed: float) -> None:
        """Say that Helm has got the signal."""
        self._line = self._cause = "waiting until Helm has given up, and finished any rollback"
        self._stop = self._timeout = math.inf
        self._write("\n")
        self._print(elapsed, self._line)

    def clear(self) -> None:
        """Remove the live line."""
        self._show_live("")

    def _print(self, elapsed: float, line: str) -> None:
        self.clear()
        lines = paragraph(line, self._columns, _stamp(elapsed), " " * 11)
        self._write("".join(f"{part}\n" for part in lines))
        self._printed_at = elapsed

    def _print_change(self, elapsed: float, state: object) -> None:
        if state != self._state:
            self._state = state
            self._print(elapsed, self._line)

    def _show_live(self, line: str) -> None:
        line = line[: self._columns - 1]
        if line != self._live:
            self._write(f"\r{line:{len(self._live)}}" + ("" if line else "\r"))
            self._live = line


def _stamp(elapsed: float) -> str:
    minutes, rest = divmod(int(elapsed), 60)
    return f"{minutes:2}:{rest:02}  "

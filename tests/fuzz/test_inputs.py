"""Run the harnesses of the fuzzer on known inputs, and on a fixed number of new ones.

`make fuzz` looks for more inputs that break the code. These tests need no fuzzer.
"""

import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from random import Random

import pytest

from harness.facts import MutatedReply
from harness.memory import CLOSE, NEXT_CONNECTION, NEXT_REPLY
from harness.recording import Recording, all_recordings
from service_precheck.core.verdict import Verdict
from service_precheck.stack.shell.suggestions import suggest
from tests.fuzz import readers
from tests.fuzz.harnesses import ANNOTATIONS, HARNESSES, PARSERS, SETTINGS

# These tests never wait, but they take long on a busy machine.
pytestmark = pytest.mark.timeout(300)

Run = Callable[[Callable[[], object]], None]

FOUND = Path(__file__).with_name("found")
# The number of changes to each reply that reports the opposite of what the target requires.
MUTATIONS = 100
RECORDED = [recording for recording in all_recordings() if not recording.name.endswith("-tls")]


@pytest.fixture
def run() -> Iterator[Run]:
    """Return a function that runs another function in a thread with a small stack."""
    before = threading.stack_size(256 << 10)

    def run(function: Callable[[], object]) -> None:
        errors: list[BaseException] = []

        def work() -> None:
            try:
                function()
            except BaseException as error:
                errors.append(error)

        thread = threading.Thread(target=work)
        thread.start()
        thread.join()
        if errors:
            raise errors[0]

    yield run
    threading.stack_size(before)


@pytest.mark.slow
@pytest.mark.parametrize("file", sorted(FOUND.glob("*/*")), ids=lambda file: file.name)
def test_inputs_that_once_broke_the_code(file: Path, run: Run) -> None:
    """Each of these inputs broke the code when the fuzzer found it."""
    run(lambda: HARNESSES[file.parent.name].run(file.read_bytes()))


@pytest.mark.parametrize("name", HARNESSES)
@pytest.mark.slow
def test_new_inputs(name: str, run: Run) -> None:
    """Whatever a server sends or a file contains, the code only raises the errors that it
    promises."""
    harness, random = HARNESSES[name], Random(name)
    inputs = [harness.change(random.choice(harness.seeds), random) for _ in range(harness.tries)]

    def try_all() -> None:
        for tried in inputs:
            try:
                harness.run(tried)
            except Exception as error:
                error.add_note(f"The input is {tried!r}.")
                raise

    run(try_all)


@pytest.mark.parametrize("name", sorted(HARNESSES.keys() - {parser.name for parser in PARSERS}))
def test_seeds_are_ready(name: str) -> None:
    """Each new input starts from an exchange that reaches the end of the probe."""
    harness = HARNESSES[name]
    for seed in harness.seeds:
        verdict = harness.run(seed)
        assert isinstance(verdict, Verdict)
        assert verdict.ready, verdict


@pytest.mark.slow
def test_seeds_reach_the_model() -> None:
    """The commands find the workload and its database."""
    for seed in HARNESSES["repository"].seeds:
        assert "db:5432 (database" in readers.repository(seed, step=1)


@pytest.mark.slow
def test_seeds_of_settings_and_annotations_are_valid() -> None:
    """The first seed of each reader gets past all of its checks."""
    assert "mysql://[::1]:7" in readers.settings(SETTINGS[0])
    assert "db:5432/shop" in readers.annotation(ANNOTATIONS[0])
    assert "db:5432" in readers.annotated_pod(ANNOTATIONS[0])


def test_long_patterns() -> None:
    """We do not evaluate a very long pattern, because that can take minutes."""
    for count, is_evaluated in ((10, True), (1000, False)):
        stars = "*" * count
        script = f"a=x.db; until nc -z ${{a#{stars}.}} 1234; do sleep 1; done"
        assert ("db:1234" in str(suggest(["sh", "-c", script]))) == is_evaluated


def is_skipped(mutation: MutatedReply, script: bytes) -> bool:
    """Return True if a reply before the mutated reply starts with `mutation.unless`.

    A mutated reply that the probe did not read still counts otherwise: a probe that stops too soon
    is ready early.
    """
    before = script.rpartition(mutation.changed)[0].replace(NEXT_CONNECTION, NEXT_REPLY)
    earlier = before.split(NEXT_REPLY)[1:-1]
    return bool(mutation.unless) and any(reply.startswith(mutation.unless) for reply in earlier)


@pytest.mark.parametrize(
    ("unless", "replies", "skipped"),
    [
        (b"open", (b"open door", b"refused"), True),
        (b"", (b"open", b"refused"), False),
        (b"open", (b"not open", b"refused"), False),
        (b"open", (b"log in", b"open refused"), False),
        (b"open", (b"refused", b"open"), False),
    ],
)
def test_skipped_mutated_replies(unless: bytes, replies: tuple[bytes, ...], skipped: bool) -> None:
    """Only the earlier reply that a mutated reply names can cancel it."""
    mutation = MutatedReply(b"accepted", b"refused", "auth-refused", unless)
    assert is_skipped(mutation, CLOSE + NEXT_CONNECTION + NEXT_REPLY.join(replies)) == skipped


@pytest.mark.parametrize("recording", RECORDED, ids=lambda recording: recording.name)
@pytest.mark.slow
def test_never_ready_early(recording: Recording) -> None:
    """If a server reports the opposite of what the target requires, no other change to its replies
    makes the target ready."""
    harness, random = HARNESSES[recording.name], Random(recording.name)
    for mutation in recording.mutated_replies():
        script = harness.seeds[0].replace(mutation.original, mutation.changed)
        for _ in range(MUTATIONS if script != harness.seeds[0] else 0):
            changed = harness.change(script, random)
            # Another change may restore the original, or remove the whole report.
            present = changed.count(mutation.changed) >= script.count(mutation.changed)
            if present and not is_skipped(mutation, changed):
                verdict = harness.run(changed)
                assert isinstance(verdict, Verdict)
                assert not verdict.ready, (
                    f"after random changes, the probe is ready ({verdict.seen}) although the "
                    f"replies contain {mutation}; make its check stricter. If an earlier reply "
                    "rightly skips this step, set `unless` to the start of that reply. "
                    f"The replies: {changed!r}"
                )

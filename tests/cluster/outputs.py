"""Compare the output of kubectl with the lines that a page shows."""

import re

from harness.cluster.helpers import EXPECTED, IMAGES, Namespace, until

# Patterns for the parts that differ between runs, and the text that replaces each part.
CHANGES = (
    (r"\w{3}, \d\d \w{3} \d{4} [\d:]+ \+0000", "DATE"),
    (r"\d{4}-\d\d-\d\dT[\d:]+Z", "TIME"),
    (r"\d{4}-\d\d-\d\d at \d\d:\d\d UTC", "TIME"),
    (r"\d+[smh](\d+s)? \(x\d+ over \w+\)", "1s"),
    (r"(?<=\s)\d+[smh](\d+s)?(?=\s)", "1s"),
    (r"\b10(\.\d+){3}\b", "10.0.0.1"),
    (r"node-\d", "node-1"),
    (r"\([0-9a-f]{8}-[0-9a-f-]+\)", "(UID)"),
    # A ReplicaSet's hash has a character for each digit of a 32-bit number, so it can be short.
    (r"-[4-9bcdf]{1,10}-[b-df-hj-np-tv-xz24-9]{5}(?![a-z0-9])", "-HASH"),
    (r"after [\d.]+ ?s\b", "after 1 s"),
    (r"\s+", " "),
)


def lines(text: str, namespace: str = "namespace") -> list[str]:
    """Return the lines of kubectl's output without the parts that differ between runs."""
    text = text.replace(namespace, "namespace")
    for public, ours in IMAGES.items():
        text = text.replace(ours, public)
    text = re.sub(r"(service-precheck|busybox):[\d.]+", r"\1", text)
    found = []
    for line in text.splitlines():
        for pattern, instead in CHANGES:
            line = re.sub(pattern, instead, line)
        found.append(line.strip())
    return [line for line in found if line]


def missing_lines(expected: list[str], output: list[str]) -> list[str]:
    """Return expected lines that are missing from the output.

    The events may appear in any order, but the lines before them must appear in the expected order.
    If one of these lines is missing, return only that line. Otherwise, return all missing events.
    """
    events = expected.index("Events:") if "Events:" in expected else len(expected)
    rest = iter(output)
    for line in expected[:events]:
        if line not in rest:
            return [line]
    return [line for line in expected[events:] if line not in output]


def wait_for_output(namespace: Namespace, name: str, *words: str) -> None:
    """Run kubectl until its output contains the lines of a file in the folder `expected`."""
    expected = [line for line in lines((EXPECTED / f"{name}.txt").read_text()) if line != "..."]

    def output() -> list[str]:
        return lines(namespace.kubectl(*words, check=False), namespace.name)

    until(
        lambda: not missing_lines(expected, output()),
        lambda: f"{missing_lines(expected, output())} in:\n" + "\n".join(output()),
    )


def assert_shown(shown: str, output: str, namespace: Namespace) -> None:
    """Assert that an output has the lines of a guide, whose namespace is `default`."""
    expected = [line for line in lines(shown, "default") if line != "..."]
    assert expected
    assert missing_lines(expected, lines(output, namespace.name)) == [], output

"""`precheck causes`: what each cause means and what to do about it."""

from __future__ import annotations

from service_precheck.core import remedies
from service_precheck.core.causes import Cause
from tests.bed.process import TOOLBOX, run


def test_all_causes_are_listed() -> None:
    """Without a name, the output has one line for each cause, in the same order as in the code."""
    done = run("causes", command=TOOLBOX)
    assert done.status == 0
    lines = done.stdout.splitlines()
    assert tuple(line.split()[0] for line in lines) == tuple(Cause)
    assert all(len(line) <= 120 for line in lines)


def test_each_cause_has_a_page() -> None:
    """The text about each cause fits a terminal of 78 columns, and contains no Markdown."""
    for name in Cause:
        text = remedies.text(name)
        assert text.startswith(f"{name}\n\n")
        assert "\n\nWhat to do: " in text
        assert "`" not in text
        assert all(len(line) <= 78 for line in text.splitlines())


def test_several_as_copied_from_a_log() -> None:
    """You can copy causes from a log, with their brackets, or write them in capitals."""
    done = run("causes", "[refused],", "TLS-NAME", command=TOOLBOX)
    assert done.status == 0
    assert done.stdout == f"{remedies.text('refused')}\n{remedies.text('tls-name')}"


def test_an_unknown_cause_is_a_mistake() -> None:
    """For an unknown cause, the message suggests the most similar one.

    Standard output stays empty.
    """
    done = run("causes", "refusd", "refused", "tls", "zzz", command=TOOLBOX)
    assert done.status == 2
    assert done.stdout == ""
    assert "'refusd'; did you mean refused?" in done.stderr
    assert "'tls'; did you mean tls-expired or tls-name or" in done.stderr
    assert "'zzz'; precheck causes lists all causes" in done.stderr


def test_help() -> None:
    """`--help` shows the usage."""
    done = run("causes", "--help", command=TOOLBOX)
    assert done.status == 0
    assert done.stdout.startswith("usage: precheck causes [NAME...]")


def test_no_word_is_split() -> None:
    """An option such as `#password-file=` stays on one line, so that you can copy it."""
    for name, advice in remedies.ADVICE.items():
        words = f"{advice.meaning} {advice.remedy}".replace("`", "").split()
        assert set(words) <= set(remedies.text(name).split())

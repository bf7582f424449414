"""Scripts: a real shell decides whether their translations are right."""

from __future__ import annotations

import itertools
import random
import shlex
import subprocess

import pytest

from service_precheck.targets.commands import recognized
from service_precheck.targets.shell import split

HOSTS = ("a", "b", "c")
# In the shell, `nc` succeeds for the hosts in $UP. A script that sleeps would still wait.
FUNCTIONS = """
nc() { case "$UP" in *"$2"*) ;; *) return 1;; esac; }
sleep() { exit 1; }
"""
CHECKS = ("nc -z {} 1", "nc -z '{}' \"1\" >/dev/null 2>&1", "n\\c -z \\\n {} 1", "(nc -z {} 1)")
IDLE = ("echo ';' done", 'echo "a\n#b" \\; "$(date +\')\')"', "true", "echo a#b ${X// #/}")
JOINTS = (" && ", " && ", " &&\n", "; ", "\n", " # && x\n", " || ", " | ")


def script(chance: random.Random, depth: int = 2) -> str:
    """Return a random script with checks, messages, groups and loops."""
    steps = []
    for _ in range(chance.choice((1, 1, 2, 3))):
        step = chance.choice(CHECKS).format(chance.choice(HOSTS))
        kind = chance.choice(("check", "idle", "group", "until", "while")) if depth else "check"
        if kind == "idle":
            step = chance.choice(IDLE)
        elif kind == "group":
            step = f"( {script(chance, depth - 1)} )"
        elif kind != "check":
            start = kind + chance.choice(("", " !") if kind == "while" else ("", "", "", " !"))
            step = f"{start} {script(chance, depth - 1)}; do {chance.choice(IDLE)}; sleep 1; done"
        steps += [chance.choice(JOINTS), "! " * (chance.random() < 0.1) + step]
    return "".join(steps[1:])


def test_a_script_succeeds_when_its_targets_are_ready() -> None:
    """For each set of hosts that are up, Bash gets through a script exactly if all hosts of its translation are up."""
    chance = random.Random(1)
    texts = sorted({script(chance) for _ in range(4000)})
    translations = {text: recognized(["sh", "-c", text])[1] for text in texts}
    # After `-- COMMAND`, the application decides.
    waits = {text: one for text, one in translations.items() if one and "-- COMMAND" not in one}
    assert len(waits) > 100
    sets = ["".join(up) for size in range(4) for up in itertools.combinations(HOSTS, size)]
    cases = list(itertools.product(waits, sets))
    lines = (f"(UP={up}; eval {shlex.quote(text)}) >/dev/null; echo $?" for text, up in cases)
    program = "\n".join((FUNCTIONS, *lines))
    done = subprocess.run(["bash"], input=program, capture_output=True, text=True, check=True)
    assert done.stderr == ""
    for (text, up), status in zip(cases, done.stdout.split(), strict=True):
        assert (status == "0") == all(one[0] in up for one in waits[text]), (text, up)


def test_words_are_those_of_a_shell() -> None:
    """For each short mix of quotes, backslashes, spaces and comments, Bash finds the same words or an open quote."""
    mixes = ("".join(signs) for signs in itertools.product("'\"\\ #a", repeat=4))
    texts = [f"a{mix}a" for mix in mixes]
    lines = (f"eval {shlex.quote(f'printf [%s] {text}')}; echo" for text in texts)
    done = subprocess.run(
        ["bash"], input="\n".join(lines), capture_output=True, text=True, check=True
    )
    for text, printed in zip(texts, done.stdout.splitlines(), strict=True):
        words = split(text)
        is_open = any(word.unknown for word in words)
        assert printed == ("" if is_open else "".join(f"[{word}]" for word in words)), text


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("while ! (nc -z a 1 && nc -z b 2); do sleep 1; done", ["a:1", "b:2"]),
        ("until nc -z a 1; do echo 'costs $5 > 4 | grep  x'; done", ["a:1"]),
        ('sh -c "until nc -z \\$HOST 1; do :; done"', ["$(HOST):1"]),
        ("redis-cli -h r -a $(cat /run/secret) ping", ["redis://r#password-file=PATH"]),
        ("timeout 2 cat </dev/tcp/db/5432", ["--timeout 2s", "db:5432"]),
    ],
)
def test_quotes_and_parentheses(text: str, right: list[str]) -> None:
    """Each piece of syntax has the meaning that it has in its place."""
    assert recognized(["sh", "-c", text])[1] == right


@pytest.mark.parametrize(
    ("text", "part"),
    [
        ("curl 'http://a", "a quote that is not closed"),
        ("psql -h db \\", "the backslash at its end"),
        ("nc -z a 1 &", "the operator &"),
        ("nc -z a 1 &&", "a script with a syntax error"),
        ("nc -z a 1; done", "a script with a syntax error"),
        ("f() { nc -z a 1; }", "these parentheses"),
        ("until nc -z a 1; do sleep $((RANDOM % 5)); done", "this use of $"),
        ("until nc -z a 1; do cat <<END\nEND\ndone", "a redirection from or to a file"),
        ("until ! nc -z a 1; do :; done", "a wait until a command fails"),
        ("! (true) && nc -z a 1", "a wait until a command fails"),
        ("until until nc -z a 1; do :; done; do :; done", "a nested loop"),
        ('pg_isready -U "$(./create-user)"', "a command in $(...)"),
        ("python check.py >/dev/tcp/a/1", "this use of /dev/tcp"),
        ("(" * 2000, "so many nested commands"),
    ],
)
def test_syntax_without_translation(text: str, part: str) -> None:
    """The message names the syntax that prevents a translation."""
    assert recognized(["sh", "-c", text])[1:] == ([], part)

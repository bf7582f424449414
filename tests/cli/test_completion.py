"""Shell completion in real shells. The tests type a line into a terminal, press Tab, and read the
result."""

from __future__ import annotations

import os
import pty
import select
import shutil
import subprocess
import time
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

from service_precheck.cli import check, explain
from service_precheck.cli import gate as cli
from service_precheck.cli.precheck import VERBS
from service_precheck.core import remedies
from service_precheck.targets import schemes
from service_precheck.targets.target import COMMON
from tests.bed.process import TOOLBOX, run

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

LIMIT = 30.0
SHELLS = ("bash", "zsh")
# With this code, Control-T prints the current line and then empties it.
DUMP = {
    "bash": """
bind 'set bell-style none'
bind 'set enable-bracketed-paste off'
bind -x '"\\C-t": printf "[[%s]]\\n" "$READLINE_LINE"; READLINE_LINE='
""",
    "zsh": """
autoload -U compinit && compinit -u -D
unset zle_bracketed_paste
dump() { printf '[[%s]]\\n' "$BUFFER" >/dev/tty; BUFFER= }
zle -N dump
bindkey '^T' dump
""",
}


def script(shell: str) -> str:
    done = run("completion", shell, command=TOOLBOX)
    assert done.status == 0, done.stderr
    return done.stdout


@contextmanager
def typing(shell: str, folder: Path) -> Iterator[Callable[[str], str]]:
    """Start a shell with our completion. Yield a function that types a line, presses Tab and returns
    the result."""
    program = shutil.which(shell)
    if program is None:
        pytest.skip(f"needs {shell}")
    file = folder / f"start.{shell}"
    file.write_text(f"{DUMP[shell]}\n{script(shell)}\nprintf 'rea''dy\\n'\n")
    plain = ["--norc", "--noprofile"] if shell == "bash" else ["-f"]
    terminal, inner = pty.openpty()
    running = subprocess.Popen(
        # zsh needs a controlling terminal, and gets it by opening the terminal's path.
        ["/bin/sh", "-c", 'exec "$@" <>"$0"', os.ttyname(inner), program, *plain, "-i"],
        stdin=inner,
        stdout=inner,
        stderr=inner,
        cwd=folder,
        env={"PATH": os.environ["PATH"], "TERM": "dumb", "HOME": str(folder), "PS1": "$ "},
        start_new_session=True,
    )
    os.close(inner)
    try:

        def until(mark: str) -> str:
            got = b""
            end = time.monotonic() + LIMIT
            while mark.encode() not in got:
                assert time.monotonic() < end, f"no {mark!r} in {got!r}"
                if select.select([terminal], [], [], 1.0)[0]:
                    got += os.read(terminal, 65_536)
            return got.decode()

        def tab(line: str) -> str:
            os.write(terminal, f"{line}\t\x14".encode())
            return until("]]").rpartition("[[")[2].partition("]]")[0]

        os.write(terminal, f". ./{file.name}\n".encode())
        until("ready")
        yield tab
    finally:
        running.kill()
        running.wait()
        os.close(terminal)


COMPLETED = {
    # Each typed line, and the same line after Tab. A space or a quote may follow.
    "service-precheck --outp": "service-precheck --output",
    "service-precheck --output j": "service-precheck --output json",
    "service-precheck --output=li": "service-precheck --output=live",
    "service-precheck --from ./wan": "service-precheck --from ./wanted.txt",
    "service-precheck --timeout ht": "service-precheck --timeout ht",
    "precheck monitor --port ht": "precheck monitor --port ht",
    "service-precheck https": "service-precheck https://",
    "service-precheck a:1 uni": "service-precheck a:1 unix://",
    "service-precheck db#typ": "service-precheck db#type=",
    "service-precheck db#type=AA": "service-precheck db#type=AAAA",
    "service-precheck db#wildcard=": "service-precheck db#wildcard=ok",
    "service-precheck db:5432#exp": "service-precheck db:5432#expect=",
    "service-precheck db:5432#eac": "service-precheck db:5432#each",
    "service-precheck tls://b#ca=./wan": "service-precheck tls://b#ca=./wanted.txt",
    "service-precheck http://api/x?y=1#stat": "service-precheck http://api/x?y=1#status=",
    "service-precheck http://api#method=GET#redirects=n": (
        "service-precheck http://api#method=GET#redirects=none"
    ),
    "service-precheck 'http://api#con": "service-precheck 'http://api#contains=",
    "service-precheck 'any(a, http://b#con": "service-precheck 'any(a, http://b#contains=",
    "service-precheck 'any(tls://b#insec": "service-precheck 'any(tls://b#insecure",
    "service-precheck 'all(a,tl": "service-precheck 'all(a,tls://",
    "service-precheck http://api#nonsen": "service-precheck http://api#nonsen",
    "precheck expl": "precheck explain",
    "precheck causes tls-na": "precheck causes tls-name",
    "precheck completion z": "precheck completion zsh",
    "precheck check --outp": "precheck check --output",
    "precheck check --output j": "precheck check --output json",
    "precheck check db#succ": "precheck check db#successes=",
    "precheck explain --resolv-conf ./wan": "precheck explain --resolv-conf ./wanted.txt",
    "precheck monitor --ev": "precheck monitor --every",
    "precheck explain http://a#me": "precheck explain http://a#method=",
}


@pytest.mark.parametrize("shell", SHELLS)
def test_tab_completes_what_was_typed(shell: str, tmp_path: Path) -> None:
    """Tab completes options, values, files, schemes and verbs, also in quotes and in groups."""
    (tmp_path / "wanted.txt").write_text("")
    with typing(shell, tmp_path) as tab:
        completed = {line: tab(line).rstrip("' ") for line in COMPLETED}
    assert completed == COMPLETED


@pytest.mark.parametrize("shell", SHELLS)
def test_path_behind_a_scheme_is_completed(shell: str, tmp_path: Path) -> None:
    """After `file://`, Tab completes the path."""
    (tmp_path / "wanted.txt").write_text("")
    with typing(shell, tmp_path) as tab:
        line = f"service-precheck file://{tmp_path}/wan"
        assert tab(line).rstrip() == f"service-precheck file://{tmp_path}/wanted.txt"


def bash_choices(*words: str) -> set[str]:
    """Return the completions that bash offers for the last of these words. If the last word is empty,
    return everything that can follow the word before it."""
    line = " ".join(words)
    code = (
        f"{script('bash')}\n"
        'COMP_LINE=$1 COMP_POINT=${#1}; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))\n'
        '_precheck "$1" "${!#}" "${@:$#-1:1}" 2>/dev/null\n'
        'printf "%s\\n" "${COMPREPLY[@]}"\n'
    )
    done = subprocess.run(
        ["bash", "-c", code, "bash", line, *words], capture_output=True, text=True, timeout=LIMIT
    )
    assert done.returncode == 0, done.stderr
    return set(done.stdout.split())


def test_everything_there_is_is_offered() -> None:
    """The completion offers all verbs, causes, options and schemes, and all options of each scheme."""
    assert bash_choices("precheck", "") == set(VERBS)
    assert bash_choices("precheck", "causes", "") == set(remedies.ADVICE)
    for words, table in (
        (("service-precheck",), cli.OPTIONS),
        (("precheck", "check"), check.OPTIONS),
        (("precheck", "explain"), explain.OPTIONS),
    ):
        offered = bash_choices(*words, "--")
        assert {f"--{option.name}" for option in table} <= offered
        assert offered - {f"--{option.name}" for option in table} <= {"--help", "--version"}
    assert bash_choices("service-precheck", "") == {f"{name}://" for name in schemes.names()}
    for name in schemes.names():
        scheme = schemes.load(name)
        assert scheme is not None
        offered = bash_choices("service-precheck", f"{name}://x#")
        names = {choice.rpartition("#")[2].removesuffix("=") for choice in offered}
        assert names == {option.name for option in (*scheme.options, *COMMON)}


@pytest.mark.parametrize("arguments", [(), ("fish",), ("bash", "zsh")])
def test_other_shells_are_a_mistake(arguments: tuple[str, ...]) -> None:
    """For another shell, the message lists the supported ones. Standard output stays empty, because a
    shell may run it."""
    done = run("completion", *arguments, command=TOOLBOX)
    assert done.status == 2
    assert done.stdout == ""
    assert "bash, zsh" in done.stderr


def test_help_tells_how_to_install() -> None:
    """`--help` shows the command that turns the completion on in each shell."""
    done = run("completion", "--help", command=TOOLBOX)
    assert done.status == 0
    for shell in SHELLS:
        assert f"source <(precheck completion {shell})" in done.stdout

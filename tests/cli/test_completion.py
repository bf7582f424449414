"""Shell completion in real shells. The tests type a line into a terminal, press Tab, and read the
result."""

import os
import pty
import select
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from harness.process import CLI, need, run
from service_precheck.arguments import SUBCOMMANDS
from service_precheck.cli import gate as cli
from service_precheck.core import remedies
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON
from tests.cli.completing import choices

pytestmark = pytest.mark.slow

TIMEOUT_SECONDS = 30.0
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
    done = run("completion", shell, command=CLI)
    assert done.status == 0, done.stderr
    return done.stdout


@contextmanager
def typing(shell: str, folder: Path) -> Iterator[Callable[[str], str]]:
    """Start a shell with our completion.

    Yield a function that types a line, presses Tab and returns the result.
    """
    program = need(shell, shell)
    file = folder / f"start.{shell}"
    file.write_text(f"{DUMP[shell]}\n{script(shell)}\nprintf 'rea''dy\\n'\n")
    plain = ["--norc", "--noprofile"] if shell == "bash" else ["-f"]
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    terminal, inner = pty.openpty()
    running = subprocess.Popen(
        # zsh needs a controlling terminal, and gets it by opening the terminal's path.
        ["/bin/sh", "-c", 'exec "$@" <>"$0"', os.ttyname(inner), program, *plain, "-i"],
        stdin=inner,
        stdout=inner,
        stderr=inner,
        cwd=folder,
        env={"PATH": path, "TERM": "dumb", "HOME": str(folder), "PS1": "$ "},
        start_new_session=True,
    )
    os.close(inner)
    try:

        def until(mark: str) -> str:
            got = b""
            end = time.monotonic() + TIMEOUT_SECONDS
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
    "service-precheck a:1 uni": "service-precheck a:1 unix://",
    "service-precheck db#type=AA": "service-precheck db#type=AAAA",
    "service-precheck db:5432#eac": "service-precheck db:5432#each",
    "service-precheck tls://b#ca=./wan": "service-precheck tls://b#ca=./wanted.txt",
    "service-precheck http://api/x?y=1#stat": "service-precheck http://api/x?y=1#status=",
    "service-precheck http://api#method=GET#redirects=n": (
        "service-precheck http://api#method=GET#redirects=none"
    ),
    "service-precheck 'any(a, http://b#con": "service-precheck 'any(a, http://b#contains=",
    "service-precheck 'all(a,tl": "service-precheck 'all(a,tls://",
    "service-precheck http://api#nonsen": "service-precheck http://api#nonsen",
    "precheck check a#each -o json file://./wan": (
        "precheck check a#each -o json file://./wanted.txt"
    ),
    "precheck expl": "precheck explain",
    "precheck help tls-na": "precheck help tls-name",
    "precheck completion z": "precheck completion zsh",
    "precheck monitor --ev": "precheck monitor --every",
}


@pytest.mark.system
@pytest.mark.parametrize("shell", SHELLS)
def test_tab_completes_what_was_typed(shell: str, tmp_path: Path) -> None:
    """Tab completes options, values, files, schemes and subcommands, also in quotes and groups."""
    (tmp_path / "wanted.txt").write_text("")
    # In zsh, older versions of argcomplete do not complete a word that contains a space.
    expected = {
        line: full for line, full in COMPLETED.items() if shell != "zsh" or ", " not in line
    }
    with typing(shell, tmp_path) as tab:
        # zsh escapes each # and ?.
        completed = {line: tab(line).rstrip("' ").replace("\\", "") for line in expected}
    assert completed == expected


def test_choices_come_from_the_tables(tmp_path: Path) -> None:
    """Completion offers all subcommands, causes, options and schemes, and a scheme's options."""
    assert choices("precheck ", tmp_path) == set(SUBCOMMANDS)
    assert choices("precheck help ", tmp_path) >= {*remedies.ADVICE, "lint", "redis", "role"}
    options = {f"--{option.name}" for option in cli.SYNTAX.options}
    assert choices("service-precheck --", tmp_path) == options | {"--help", "--version"}
    assert choices("service-precheck ", tmp_path) == {f"{name}://" for name in schemes.names()}
    scheme = schemes.load("mysql")
    assert scheme is not None
    offered = choices("service-precheck mysql://x#", tmp_path)
    names = {choice.rpartition("#")[2].removesuffix("=") for choice in offered}
    assert names == {option.name for option in (*scheme.options, *COMMON)}


@pytest.mark.parametrize("arguments", [(), ("fish",), ("bash", "zsh")])
def test_other_shells_are_an_error(arguments: tuple[str, ...]) -> None:
    """For another shell, the message lists the supported ones.

    Standard output stays empty, because a shell may run it.
    """
    done = run("completion", *arguments, command=CLI)
    assert done.status == 2
    assert done.stdout == ""
    assert "bash, zsh" in done.stderr


def test_help_tells_how_to_install() -> None:
    """`--help` shows the command that turns the completion on in each shell."""
    done = run("completion", "--help", command=CLI)
    assert done.status == 0
    for shell in SHELLS:
        assert f"source <(precheck completion {shell})" in done.stdout

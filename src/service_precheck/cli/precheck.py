"""`precheck VERB`: tools for people who work with the gate. `precheck TARGET...` is the gate itself.

Each verb is a module here, and is loaded when it is called. The gate has a command of its own, too:
`service-precheck` has no verbs, so any word can be a target.
"""

from __future__ import annotations

import _io
import _signal
import os
import sys
from typing import TextIO

VERBS = {
    "check": "probe each target once and print all results",
    "monitor": "watch targets while an application runs, and serve pages about them",
    "explain": "show what a target means, without sending anything",
    "why": "name the cause that keeps workloads in a cluster from being up",
    "lint": "find mistakes about waiting in Kubernetes manifests",
    "rbac": "print the smallest Role that your kube: targets need",
    "causes": "explain a cause and what to do about it",
    "completion": "print a completion script for bash or zsh",
    "demo": "show a gate that waits for four services to start",
}
# The verbs that also run on Windows, because they probe nothing.
ON_WINDOWS = ("why", "lint", "causes")
# Words that are neither verbs nor targets.
OTHER_WORDS = ("-h", "--help", "help", "--version", "wait")
MISTAKE = 2
INTERRUPTED = 130
TERMINATED = 143
BROKEN_PIPE = 141


def help_text() -> str:
    """Return the text of `precheck --help`."""
    rows = "".join(f"  {verb:12}{meaning}\n" for verb, meaning in VERBS.items())
    return (
        "usage: precheck [OPTIONS] TARGET... [-- COMMAND [ARG...]]\n"
        "       precheck VERB [...]\n\n"
        "With a TARGET, precheck waits until it is ready, like service-precheck.\n"
        "`service-precheck --help` explains targets and lists the options.\n\n"
        f"verbs:\n{rows}\n"
        "`precheck VERB --help` lists the options of a verb.\n"
    )


class _Output(_io.StringIO):
    """Standard output, written when it is flushed. If it is full or closed, the text is dropped."""

    def __init__(self, output: TextIO | None) -> None:
        super().__init__()
        # The real standard output, or None if it was closed from the start.
        self._output = output

    def flush(self) -> None:
        """Write the text so far. Raises BrokenPipeError if the reader has gone."""
        text = self.getvalue()
        self.seek(0)
        self.truncate()
        if self._output is None:
            return
        try:
            self._output.write(text)
            self._output.flush()
        except OSError as error:
            # Otherwise, the interpreter would flush again when it exits, and report the error a second time.
            os.dup2(os.open(os.devnull, os.O_WRONLY), self._output.fileno())
            if isinstance(error, BrokenPipeError):
                raise


def main() -> int:
    """Run the verb on the command line, and return the exit status. Without a verb, run the gate."""
    arguments = sys.argv[1:]
    verb = arguments[0] if arguments else ""
    if _is_for_gate(verb):
        from .start import main as gate

        gate()
    output = sys.stdout
    sys.stdout = _Output(output)
    # SIGTERM raises an exception, like Ctrl-C, so that commands of `exec://` targets are ended.
    before = _signal.signal(_signal.SIGTERM, lambda *_: sys.exit(TERMINATED))
    try:
        if verb in ("-h", "--help", "help"):
            sys.stdout.write(help_text())
            status = 0
        elif verb == "--version":
            from .gate import VERSION

            sys.stdout.write(f"precheck {VERSION}\n")
            status = 0
        elif verb in VERBS:
            status = _run(verb, arguments[1:])
        else:
            sys.stderr.write(_unknown(verb))
            status = MISTAKE
        sys.stdout.flush()
    except KeyboardInterrupt:
        from service_precheck.system.signals import die_of_interrupt

        die_of_interrupt()
        return INTERRUPTED
    except BrokenPipeError:
        # The reader has gone, for example in `precheck causes | head`.
        return BROKEN_PIPE
    finally:
        _signal.signal(_signal.SIGTERM, before)
        sys.stdout = output
    return status


def _run(verb: str, arguments: list[str]) -> int:
    if sys.platform == "win32":
        if verb not in ON_WINDOWS:
            sys.stderr.write(f"precheck: {verb} does not run on Windows; run it in WSL\n")
            return MISTAKE
        # Helm and kubectl write UTF-8, but Python expects a local code page in pipes.
        for stream in (sys.__stdin__, sys.__stdout__, sys.__stderr__):
            if stream is not None:
                stream.reconfigure(encoding="utf-8", errors="replace")
    module = f"{__package__}.{verb}"
    try:
        __import__(module)
    except ModuleNotFoundError as error:
        if error.name != module:
            raise
        # The container image has no demo.
        sys.stderr.write(f"precheck: {verb} is not part of this installation\n")
        return MISTAKE
    from service_precheck.system.signals import keep_exit_statuses

    keep_exit_statuses()
    return int(sys.modules[module].run(arguments, os.environ))


def _is_for_gate(word: str) -> bool:
    """Return True if the first word on the command line is an option of the gate or a target."""
    if not word or word in (*VERBS, *OTHER_WORDS):
        return False
    return word.startswith("-") or not _similar_verb(word)


def _similar_verb(word: str) -> str:
    """Return the verb that a word is probably a typing error for, or "". Verbs consist of letters."""
    similar = (verb for verb in VERBS if _is_one_edit_away(word.lower(), verb))
    return next(similar, "") if word.isalpha() else ""


def _is_one_edit_away(word: str, verb: str) -> bool:
    """Return True if at most one letter is extra, missing or wrong, or if two neighbors are swapped."""
    while word and word[:1] == verb[:1]:
        word, verb = word[1:], verb[1:]
    swapped = word[:2][::-1] + word[2:]
    return verb in (word[1:], swapped) or verb[1:] in (word, word[1:])


def _unknown(word: str) -> str:
    """Explain a first word that is neither a verb nor a target."""
    if not word:
        return help_text()
    if word == "wait":
        return "precheck: there is no verb 'wait'; write precheck TARGET...\n"
    right = (
        f"did you mean {_similar_verb(word)}? To wait for the name, write service-precheck {word}"
    )
    return f"precheck: there is no verb {word!r}; {right}\n"

"""`precheck help [WORD...]`: explain a subcommand, a scheme, a cause or an option."""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from service_precheck.arguments import SUBCOMMANDS, spellings
from service_precheck.connections.kinds import ALIASES
from service_precheck.core import remedies
from service_precheck.core.causes import Cause
from service_precheck.core.errors import UsageError, closest, invalid
from service_precheck.core.runtime import Runtime
from service_precheck.report import help_pages
from service_precheck.report.help_pages import Use
from service_precheck.system.environment import detect_runtime
from service_precheck.targets import auto, schemes
from service_precheck.targets.advice.foreign_schemes import our_scheme
from service_precheck.targets.common_options import COMMON
from service_precheck.targets.groups import AUTO
from service_precheck.targets.masking import mask
from service_precheck.targets.option import Option
from service_precheck.targets.target import Scheme
from service_precheck.targets.values import choice

from . import gate, subcommands
from .printing import print_result
from .syntax import Syntax

OPTIONS = (
    Option(
        "in",
        choice(*Runtime),
        "where the gate runs, for the advice about a cause (default: where this command runs)",
    ),
)
DESCRIPTION = """\
Explain each WORD, which is one of these:

  a subcommand   precheck help lint
  a scheme       precheck help postgres    (`precheck help wait` lists them)
  a cause        precheck help refused     (`precheck help causes` lists them)
  an option      precheck help migration
"""
SYNTAX = Syntax("help", "[WORD...] [OPTIONS]", DESCRIPTION, OPTIONS)
# The page of the gate explains these, too.
_ABOUT_GATE = ("wait", "env", "exit", "groups", "schemes", "targets")


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Print the page about each word, or else the overview."""
    # In `precheck help --timeout`, the option is the word.
    if len(arguments) == 1 and arguments[0].partition("=")[0] not in ("-h", "--help", "--in"):
        arguments = [arguments[0].lstrip("-")]
    parsed = SYNTAX.read(arguments)
    words = [_first_word(text) for text, _ in parsed.operands]
    runtime = Runtime(parsed.options["in"] or detect_runtime(environment))
    pages = [_page(word, runtime) for word in words]
    if not parsed.options["in"] and any(map(_depends_on_runtime, words)):
        others = " or ".join(f"--in {other}" for other in Runtime if other is not runtime)
        pages.append(f"If the gate runs somewhere else, add {others}.\n")
    return print_result("\n".join(pages) or subcommands.overview(), 0)


def known_words() -> list[str]:
    """Return the words that have a page."""
    options = (use.option.name for use in _uses())
    return [*SUBCOMMANDS, AUTO, *schemes.names(), "causes", *Cause, *dict.fromkeys(options)]


def _first_word(text: str) -> str:
    """Return the word in what people copy, such as `[refused]`, `auto#file` or `#role=primary`."""
    found = re.match(r"\[?(#?[\w+-]*)", text)
    assert found
    return found[1].lower()


def _page(word: str, runtime: Runtime) -> str:
    """Return the page about a word. If it has several meanings, the first one here wins."""
    if word in _ABOUT_GATE:
        return gate.help_text()
    if word in SUBCOMMANDS:
        syntax: Syntax = subcommands.load(word).SYNTAX
        return syntax.parser().format_help()
    if scheme := _scheme(word):
        return help_pages.about_scheme(scheme)
    if word == "causes":
        return help_pages.about_causes()
    if word in remedies.ADVICE:
        return remedies.text(word, runtime)
    name = word.removeprefix("#")
    if uses := [use for use in _uses() if _is_called(use, name)]:
        return help_pages.about_option(uses)
    raise _unknown(word)


def _depends_on_runtime(word: str) -> bool:
    return word in remedies.ADVICE and bool(remedies.ADVICE[Cause(word)].by_runtime)


def _scheme(name: str) -> Scheme | None:
    if name == AUTO:
        return auto.SCHEME
    try:
        return schemes.load(name) or schemes.load(our_scheme(name))
    except schemes.Unusable as error:
        problem = f"the package that adds {name}:// does not load: {error}"
        raise invalid(problem, "reinstall or uninstall that package") from None


def _uses() -> Iterator[Use]:
    """Yield each option of each target and each subcommand, as far as they are installed."""
    yield from (Use("#", option, "every target") for option in COMMON)
    for name in (AUTO, *schemes.names()):
        with suppress(UsageError):
            if scheme := _scheme(name):
                yield from (Use("#", option, name) for option in scheme.options)
    for name in SUBCOMMANDS:
        with suppress(UsageError):
            syntax: Syntax = subcommands.load(name).SYNTAX
            yield from (Use("--", option, syntax.program) for option in syntax.options)


def _is_called(use: Use, name: str) -> bool:
    """Return True for an option's name, or for the letter of a command's short option."""
    if use.prefix == "#":
        return name == use.option.name
    return name in (spelling.lstrip("-").lower() for spelling in spellings(use.option))


def _unknown(word: str) -> UsageError:
    similar = closest(word, (*known_words(), *ALIASES), 0.8)
    advice = f"did you mean {similar}?" if similar else "precheck help help shows examples"
    return invalid(f"{mask(word)!r} is not a subcommand, a scheme, a cause or an option", advice)

"""Find the variables in an address or an option. This raises UsageError."""

import re
from collections.abc import Iterator

from service_precheck.connections.text import Text
from service_precheck.core.errors import InvalidInput, UsageError, invalid

from .places import place_between
from .template import REFERENCE, OptionTemplate, Phrase, Place, Variable

# The spellings of other tools, such as `env("NAME")`, `ENV(NAME)`, `env:NAME` and `{env:NAME}`.
_MISSPELT = r"(?<![^/:@,=( ])(?i:env\(|\{env[:.])|^env:(?://)?[A-Z_]\w*$"
# These two characters have a meaning in targets. So users encode them even in a connection string
# whose driver decodes nothing.
_ESCAPES = {"%23": "#", "%24": "$"}


def read_address(written: str) -> Phrase:
    """Return the text before the first `#` of a target."""
    _reject_other_spellings(written)
    pieces = _pieces(written)
    outline = "".join(piece if isinstance(piece, str) else "_" for piece in pieces)
    parts: list[Text | Variable] = []
    position = 0
    for piece in pieces:
        if isinstance(piece, str):
            parts += _literal(piece)
            position += len(piece)
        else:
            parts.append(_in_address(piece, outline[:position], outline[position + 1 :]))
            position += 1
    return Phrase(written, tuple(parts))


def read_option(written: str) -> OptionTemplate:
    """Return the text after one `#`."""
    name, equals, value = written.partition("=")
    if found := REFERENCE.search(name):
        problem = "a variable cannot be the name of an option"
        raise invalid(problem, "write the name, as in #optional=env(NAME)", part=found[0])
    return OptionTemplate(written, name, read_value(value, name) if equals else None)


def read_value(written: str, option: str = "") -> Phrase:
    """Return the value of an option, or the number of `atleast`."""
    parts: list[Text | Variable] = []
    for piece in _pieces(written, is_script=option == "arg"):
        if isinstance(piece, str):
            parts.append(Text(piece))
            continue
        if option.endswith("-env") and piece.start() == 0:
            # The output would show the password as the name of a variable.
            problem = "this option takes the name of a variable, not its value"
            advice = f"write {_shown(piece)} without {piece[0].partition('(')[0]}( )"
            raise invalid(problem, advice, part=piece[0])
        variable = _variable(piece, Place.OPTION)
        if option == "arg":
            variable = variable._replace(is_in_script=True, may_be_empty=piece[0] != written)
        parts.append(variable)
    return Phrase(written, tuple(parts))


def _pieces(written: str, *, is_script: bool = False) -> list[str | re.Match[str]]:
    """Return the references to variables, and the texts between them."""
    pieces: list[str | re.Match[str]] = []
    end = 0
    for reference in REFERENCE.finditer(written):
        if reference[0].startswith("$") and written.endswith("$", 0, reference.start()):
            if is_script:
                continue
            name = _shown(reference)
            problem = f"$$({name}) works only in Kubernetes manifests, which turn it into $({name})"
            raise invalid(problem, f"write env({name}), which works everywhere", part=reference[0])
        pieces += written[end : reference.start()], reference
        end = reference.end()
    return [piece for piece in (*pieces, written[end:]) if piece]


def _shown(reference: re.Match[str]) -> str:
    """A secret may contain `$(`, too. But it hardly looks like the name of a variable."""
    return reference[1] if reference[1].isupper() else "NAME"


def _literal(written: str) -> Iterator[Text]:
    for piece in re.split("(%2[34])", written) if "%" in written else [written]:
        yield Text.value(_ESCAPES[piece]) if piece in _ESCAPES else Text(piece)


def _variable(reference: re.Match[str], place: Place) -> Variable:
    name, before = reference[1], reference.string[: reference.start()]
    names_secret = name.upper().endswith("SECRET") and before.endswith(("secret/", "secrets/"))
    return Variable(name, reference[0], place, names_secret=names_secret)


def _in_address(reference: re.Match[str], before: str, after: str) -> Variable:
    """Return the variable between these parts of an address's outline."""
    place, parameter = place_between(before, after)
    is_whole = before.endswith((":", "password=")) and after[:1] in ("", "@", "&", ";", " ")
    may_be_empty = place is Place.PASSWORD and is_whole
    follows_host = place in (Place.ADDRESS, Place.HOST) and before.endswith(":")
    is_port = follows_host or parameter.lower() == "port"
    variable = _variable(reference, place)
    return variable._replace(may_be_empty=may_be_empty, is_port=is_port, parameter=parameter)


def _reject_other_spellings(written: str) -> None:
    """Reject `env("NAME")`, `$NAME`, `${NAME}` and `$(cat FILE)`, which nobody would replace."""
    if "$" not in written and "env" not in written.lower():
        return
    outline = REFERENCE.sub("x", written)
    words = re.findall(r"(?<![^/:@,?&= ])\$[^/:@,?&= ]+", outline)
    found = [word for word in words if word.startswith("${") or word.isupper()]
    found += re.findall(r"(?<=[:=])\$\(cat ", outline)
    if misspelt := re.search(_MISSPELT, outline):
        advice = "write env(NAME), without quotes, spaces or a default inside"
        raise invalid("the reference to a variable is not valid", advice, part=misspelt[0])
    if found:
        problem = "the target contains a shell variable that was not expanded"
        advice = "write env(NAME), which the gate replaces itself"
        corrected = re.sub(r"\$\{?(\w+)\}?", r"env(\1)", written)
        raise UsageError(InvalidInput(problem, advice, part=found[0], corrected=corrected))

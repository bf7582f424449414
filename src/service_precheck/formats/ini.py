"""Read an INI file with configparser, in the way that the readers of most languages agree on."""

import configparser
import re
from collections.abc import Iterator

from .text import InvalidText

# Grafana and Gitea put a value with `#` or `;` between three quotes or between backticks.
_QUOTED = re.compile(r"""("{3}|["'`])(?P<value>.*?)\1\s*(?:[;#].*)?""")
# No file can name this section, so `[DEFAULT]` is a section like any other.
_TOP = "\0"


class _Parser(configparser.RawConfigParser):
    def optionxform(self, optionstr: str) -> str:
        """Keep the capitals, which separate the words of a name."""
        return optionstr


def read(text: str) -> Iterator[tuple[str, str, str | None]]:
    """Yield the section, which may be "", the name and the value of each setting.

    A name alone has the value None. Raises InvalidText.
    """
    parser = _Parser(allow_no_value=True, strict=False, default_section=_TOP * 2)
    # configparser would add an indented setting to the value above it.
    lines = [line.strip().removeprefix("export ") for line in re.split(r"\r\n?|\n", text)]
    # Its time grows with the square of the spaces in a row.
    lines = [re.sub(r"(\s{100})\s+", r"\1", line) for line in lines]
    try:
        parser.read_file([f"[{_TOP}]", *lines])
    except configparser.ParsingError as error:
        line = error.errors[0][0] - 1
        raise InvalidText("this is not a line of an INI file", line, "write NAME = VALUE") from None
    for section in parser.sections():
        for name, written in parser.items(section):
            if name.endswith("{"):
                raise InvalidText(
                    "an INI file has no blocks in braces", 0, "name the servers as targets"
                )
            yield section.strip(_TOP), name, written and _value(written)


def _value(written: str) -> str:
    """Return a value without its quotes or its comment. configparser knows no quotes."""
    if quoted := _QUOTED.fullmatch(written):
        return quoted["value"]
    value = re.split(r"(?:^|\s);|\s#", written, maxsplit=1)[0].rstrip()
    # Python's applications write %% for %. In a URL, that can mean nothing else.
    return value.replace("%%", "%") if "://" in value else value

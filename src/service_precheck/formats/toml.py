"""Read a TOML file."""

import re
import tomllib

from .text import InvalidText

# The memory that tomllib needs grows with the square of a key's depth.
_DEEP_KEY = re.compile(r"(?:\.[\w-]++){100}")


def read(text: str) -> dict[str, object]:
    """Return the table in a text. Raises InvalidText, and RecursionError for a very deep value."""
    if _DEEP_KEY.search(text):
        raise InvalidText("a key has more than 100 parts")
    try:
        return tomllib.loads(text)
    except ValueError as error:
        # The rest of the message may quote a password.
        line = re.search(r"\(at line (\d+), column \d+\)$", str(error))
        raise InvalidText("this is not valid TOML", int(line[1]) if line else 0) from None

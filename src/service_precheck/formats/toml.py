"""Read a TOML file."""

import re
import tomllib

from .text import InvalidText

# The memory that tomllib needs grows with the square of a key's depth.
MAX_KEY_PARTS = 100
_DEEP_KEY = re.compile(rf"(?:\.[\w-]++){{{MAX_KEY_PARTS}}}")


def read(text: str) -> dict[str, object]:
    """Return the table in a text. Raises InvalidText, and RecursionError for a very deep value."""
    if _DEEP_KEY.search(text):
        raise InvalidText(f"a key has more than {MAX_KEY_PARTS} parts")
    try:
        return tomllib.loads(text)
    except ValueError as error:
        # The rest of the message may quote a password.
        line = re.search(r"\(at line (\d+), column \d+\)$", str(error))
        raise InvalidText("this is not valid TOML", int(line[1]) if line else 0) from None

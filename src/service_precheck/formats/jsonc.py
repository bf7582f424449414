"""Read JSON that people write. As in .NET, it may have comments, and a comma after a last item."""

import re
from contextlib import suppress

from . import json
from .text import InvalidText


def read(text: str) -> object:
    """Return the value in a text. Raises InvalidText, and RecursionError for a very deep value."""
    with suppress(ValueError):
        # This parser is a hundred times as fast.
        return json.parse(text.encode())
    import json5  # noqa: PLC0415 most files do not need it

    try:
        return json5.loads(text)
    except ValueError as error:
        # The rest of the message quotes the text.
        line = re.match(r"<string>:(\d+)", str(error))
        raise InvalidText("this is not valid JSON", int(line[1]) if line else 0) from None

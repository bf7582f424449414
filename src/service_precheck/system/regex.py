"""Search for regular expressions. Call this through `isolated`, because it may take very long."""

import base64
import re


def unmatched(patterns: list[str], encoded_text: str) -> list[str]:
    """Return the patterns that match nowhere in a text, which is UTF-8 in Base64."""
    text = base64.b64decode(encoded_text).decode("utf-8", "replace")
    return [pattern for pattern in patterns if not re.search(pattern, text)]

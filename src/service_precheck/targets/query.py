"""Find and mask the secrets in a URL's query."""

from collections.abc import Collection, Iterator

from service_precheck.core.secret_names import password_start
from service_precheck.core.secrets import MAX_UNMASKED_LENGTH
from service_precheck.core.text import percent_decoded


def query_secrets(query: str, harmless: Collection[str]) -> Iterator[str]:
    """Yield the values in a URL's query, as written and decoded, except the `harmless` ones."""
    for pair in query.split("&"):
        key, equals, value = pair.partition("=")
        secret = value if value.strip("=") else key
        if len(secret) > MAX_UNMASKED_LENGTH and not (equals and key in harmless):
            yield secret
            plain = percent_decoded(secret.replace("+", " "))
            yield plain
            yield from enclosed(plain)


def enclosed(text: str) -> Iterator[str]:
    """Yield the words of a secret text that touch quotes or tags, which a server may repeat.

    Leave out short words, and the names of fields, tags and attributes. Ordinary replies contain
    them, too.
    """
    for word in text.split():
        parts = word.replace("'", '"').replace(">", '"').replace("<", '"<').split('"')
        if len(parts) == 1:
            continue
        if parts[0].endswith("=") and parts[1][:1].isalnum():
            # This is the name of an attribute, not the end of base64.
            del parts[0]
        for part, after in zip(parts, (*parts[1:], ""), strict=True):
            is_name = part.startswith("<") or after.startswith(":")
            value = part.strip("\\:,;()[]{}")
            if not is_name and len(value) > MAX_UNMASKED_LENGTH:
                yield value


def masked_query(query: str, harmless: Collection[str] = ()) -> str:
    """Return a URL's query with its values masked.

    The parameters in `harmless` keep their values if the values are single words or paths. A part
    without `=` counts as a value, and so does a part that only ends with `=`, as base64 does.
    """
    shown = []
    for pair in query.split("&"):
        key, equals, value = pair.partition("=")
        # Show only a single word. In a group, the text after it may belong to the next member.
        is_word = all(c.isalnum() or c in "-_.$%/" for c in value)
        is_harmless = bool(equals) and key in harmless and is_word
        if is_harmless or not pair:
            shown.append(pair)
        elif value.strip("="):
            shown.append(f"{key}=***")
        else:
            shown.append("***")
        if password_start(value):
            # This is a connection string, in which an & does not end the password.
            break
    return "&".join(shown)

"""Write the parts of a target so that the parser reads the same values again."""

import re
from urllib.parse import quote

# Kubernetes allows these names for environment variables.
VARIABLE_NAME = "[A-Za-z_.-][A-Za-z0-9_.-]*"
# The characters that the path of a file must encode, besides those that `quoted` always encodes.
IN_PATH = b" *?[{"
_PLAIN = frozenset(range(0x20, 0x7F)) - frozenset(b"#%@")


def quoted(text: str, also: bytes = b"") -> str:
    """Return `text` as users write it in a target: percent-encoded where necessary.

    This encodes `#`, `%`, `$(`, `env(NAME)`, spaces at both ends, everything but printable ASCII,
    and the bytes in `also`.
    """
    spelled = quote(text, bytes(_PLAIN.difference(also)), errors="surrogateescape")
    spelled = re.sub(rf"env\((?={VARIABLE_NAME}\))", "env%28", spelled)
    return re.sub("^ | $", "%20", spelled).replace("$(", "$%28")


def written_userinfo(user: str, password: str) -> str:
    """Return `USER:PASSWORD@` as it is written in a URL, without the parts that are empty."""
    user, password = quoted(user, b":/?@$"), quoted(password, b":/?@$")
    # In Go's DSNs, these words start the address.
    user, password = (re.sub(r"(tcp|unix)\(", r"\1%28", part) for part in (user, password))
    if password:
        return f"{user}:{password}@"
    if user:
        return f"{user}@"
    return ""


def swallows_target(option: str, previous: str) -> bool:
    """Return True if the text of an option, which follows `previous`, may contain the next target.

    A folded text in YAML joins its lines with spaces. The gate would open without such a target.
    """
    name, _, value = option.partition("=")
    if name == "query" or (previous.startswith("arg=-") and previous.endswith("c")):
        # Queries and the scripts of `sh -c` may contain any word.
        return False
    if name in ("header", "metadata"):
        value = value.partition(":")[2].lstrip()
    # A wrong name does not keep the gate closed, and each word in it may be a host.
    return any(name == "name" or _is_like_target(word) for word in value.split(" ")[1:])


def _is_like_target(word: str) -> bool:
    """Return True for a word that starts a URL or a group, and for `HOST:PORT`."""
    if "://" in word and word[0].isalpha():
        return True
    if word.startswith(("all(", "any(", "atleast(", "not(", "quorum(")):
        return True
    host, _, port = word.rpartition(":")
    is_time = host.replace(":", "").isdecimal()
    return bool(host) and port.isdecimal() and not is_time

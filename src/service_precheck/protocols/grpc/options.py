"""The options of gRPC targets, their validation, and the metadata that a target sends."""

import base64
import re
from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, blocked, invalid
from service_precheck.core.secrets import keep_secret
from service_precheck.net.grpc import Metadata
from service_precheck.system.files import read_secret
from service_precheck.targets.option import Option
from service_precheck.targets.options import security
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.target import Target
from service_precheck.targets.values import NAMED_PATH_SHAPE, TEXT, ValueKind, read_secret_path

# The characters that the name of a metadata entry may contain. See "Custom-Metadata" in gRPC's
# PROTOCOL-HTTP2.md.
_METADATA_NAME = re.compile("[0-9a-z_.-]+")
_RESERVED = frozenset(("content-type", "te", "user-agent", "connection", "host"))


def _read_metadata(text: str) -> str:
    security.register_header_secrets(text.partition(":")[2].strip())
    return text


def _read_metadata_file(text: str) -> str:
    name, _, path = text.partition("=")
    if _error(name, "") or not path:
        example = "x-api-key=/run/secrets/key"
        raise invalid("the value is not a metadata name and a path", f"use a value like {example}")
    read_secret_path(path)
    return text


def _read_authority(text: str) -> str:
    if not re.fullmatch("[!-~]+", text):
        raise invalid(f"{text!r} is not a host name", "use HOST or HOST:PORT")
    return text


SERVICE = Option("service", TEXT, "check this service instead of the whole server", "")
AUTHORITY = Option(
    "authority",
    ValueKind("HOST", _read_authority),
    "the host name to send in requests (:authority), instead of the target's host and port",
    "",
)
METADATA = Option(
    "metadata",
    ValueKind("NAME: VALUE", _read_metadata),
    "a metadata entry to send",
    many=True,
    secret=True,
)
OPTIONS = (
    SERVICE,
    AUTHORITY,
    METADATA,
    security.METADATA_FILE.replace(
        kind=ValueKind(NAMED_PATH_SHAPE, _read_metadata_file),
        meaning="a metadata entry to send, with its value in a file",
    ),
    security.TOKEN_FILE,
    security.ON_AUTH_REFUSED,
    PROXY,
)


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. Their texts never show a metadata value."""
    names = [text.partition("=")[0] for text in target[security.METADATA_FILE]]
    for text in target[METADATA]:
        name, colon, value = text.partition(":")
        names.append(name)
        error = _error(name, value.strip()) if colon else "the colon is missing"
        if not error and not value.strip():
            # Without quotes, a shell splits `authorization: Bearer TOKEN` into several targets.
            error = f"the value of {name} is missing"
        if error:
            yield InvalidInput(f"in #metadata=, {error}", "use #metadata=NAME: VALUE")
    if target[security.TOKEN_FILE] and "authorization" in names:
        advice = "keep either #token-file= or the metadata entry authorization"
        yield InvalidInput("the target has more than one kind of credentials", advice)
    if target.scheme.has(security.ALPN) and any(name != "h2" for name in target[security.ALPN]):
        yield InvalidInput("gRPC uses only HTTP/2 (h2)", "remove #alpn=")


def metadata(target: Target) -> Metadata:
    """Return the metadata that a target sends. Raises NotReady (`local`).

    Each call reads the files with secrets again, because they may have changed.
    """
    fields = []
    for text in target[METADATA]:
        name, _, value = text.partition(":")
        fields.append((name, value.strip()))
    for text in target[security.METADATA_FILE]:
        name, _, path = text.partition("=")
        fields.append((name, security.register_header_secrets(read_secret(path))))
    if path := target[security.TOKEN_FILE]:
        fields.append(("authorization", f"Bearer {read_secret(path)}"))
    for name, value in fields:
        if error := _error(name, value):
            raise blocked(Cause.LOCAL, error)
        if name.endswith("-bin"):
            _keep_decoded_secret(value)
    return tuple(fields)


def _keep_decoded_secret(value: str) -> None:
    """Mask the bytes that a server decodes from base64: as text, with escapes, and in hex."""
    try:
        # In gRPC, the padding is optional.
        raw = base64.b64decode(f"{value}==")
    except ValueError:
        return
    for form in (raw.decode("utf-8", "replace"), repr(raw)[2:-1], raw.hex()):
        keep_secret(form)


def _error(name: str, value: str) -> str:
    """Return the error in a metadata entry, or "". The text never shows the value."""
    if not _METADATA_NAME.fullmatch(name):
        return "the key is not a valid metadata name; use only a-z, 0-9, _, - and ."
    if name in _RESERVED or name.startswith("grpc-"):
        return f"{name} is reserved for the gRPC protocol"
    if not (value.isascii() and value.isprintable()):
        return f"the value of {name} contains characters other than printable ASCII"
    return ""

"""Mask the secrets in a pod's spec or a release's manifests, wherever a text repeats them."""

import re
from collections.abc import Iterator, Sequence
from itertools import chain, filterfalse, islice
from urllib.parse import unquote

from service_precheck.core.redaction import Redactor
from service_precheck.core.secret_names import is_path, is_probably_secret
from service_precheck.core.secrets import MAX_UNMASKED_LENGTH
from service_precheck.discovery.settings.names import key_named
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.configs import Secret
from service_precheck.stack.model.objects.stack import once_per_instance
from service_precheck.stack.model.objects.workloads import Workload

# Only the start of a longer value or command counts.
MAX_TEXT_LENGTH = 16_384
MAX_SECRETS_IN_TEXT = 100
# The password in `SCHEME://USER:PASSWORD@`, and in Go's `USER:PASSWORD@tcp(db)`
_IN_URL = re.compile(r"(?:://[^\s:/@]*+:|^[\w.-]++:(?!//))(\S{1,512})@(?!sha256:)")
# `password=x`, `"password": "x"` and `--password x`
_NAMED = re.compile(
    r"""(?<![\w.-])(?P<name>--[\w-]++(?= )|[\w.-]++(?=\s?=|":))(?:\s?=\s?|":\s?|\s)"""
    r"""(?="(?P<double>[^"]*)"|'(?P<single>[^']*)'|(?P<plain>[^\s;&"']{1,512}))"""
)
_NAME = re.compile(r"[\w.-]+(:\d+)?")
_WORD = re.compile(r"[a-z]+")
# The group is the host. A user or a path may be a token.
_URL_WITH_PASSWORD = re.compile(r"[\w+:]+://[\w.-]*+:[^\s?;,=]*@([\w.-]++)[\w:/.-]*+(?:\?[^@]*)?")
# Such a value only shows where a secret is.
_POINTER = re.compile(r"\w+://.*|\$\(\w+\)|\$\{\w+\}")
# In a command, the same goes for a shell's variable. A flag without a value precedes the next one.
_IN_COMMAND = re.compile(r"\$[A-Za-z_]\w*|--.*")


def without_known_secrets(text: str, workload: Workload) -> str:
    """Return a text with `***` for each secret of a workload, even an encoded or cut one."""
    return _redactor(workload).redact(text)


class ReleaseSecrets:
    """The values of the Secrets among some manifests. Some are only hosts or files."""

    def __init__(self, manifests: Sequence[Object] = ()) -> None:
        names = {name for item in manifests for name in (item.name, item.namespace)}
        passwords: set[str] = set()
        lines: set[str] = set()
        for item in manifests:
            if isinstance(item, Workload):
                names.update(source.name for source in item.sources)
            for key, value in item.reveal().items() if isinstance(item, Secret) else ():
                text = (value or "")[:MAX_TEXT_LENGTH].strip()
                passwords.update(_secrets_inside(text), _secrets_inside(text.replace(": ", "=")))
                if is_probably_secret(key) and "\n" not in text and not _is_pointer(text):
                    passwords.add(text)
                lines.update(map(str.strip, text.splitlines()))
        long = [secret for secret in passwords if len(secret) > MAX_UNMASKED_LENGTH]
        self._redactor = Redactor(long, public=" ".join(names))
        # The others count only as a whole. A plain word may be one of ours.
        own = (line for line in lines - names if len(line) > MAX_UNMASKED_LENGTH)
        self._lines = sorted(filterfalse(_WORD.fullmatch, own), key=len, reverse=True)

    def redact(self, text: str) -> str:
        """Return a text with `***` for each value."""
        for line in self._lines:
            if line in text:
                text = re.sub(rf"(?<![\w-]){re.escape(line)}(?![\w-])", "***", text)
        return self._redactor.redact(text)


@once_per_instance
def _redactor(workload: Workload) -> Redactor:
    # A container may repeat the secret of another one, as a proxy's client does.
    found = {secret for container in workload.containers for secret in _secrets_in(container)}
    # Almost every text contains a short value, such as `true`.
    secrets = [secret for secret in found if len(secret) > MAX_UNMASKED_LENGTH]
    return Redactor(secrets, public=" ".join(_public_names(workload)))


def _public_names(workload: Workload) -> Iterator[str]:
    """Yield the names that an answer needs. A mask in one of them would even reveal the secret."""
    yield workload.name
    # `--tls-secret web-certs` only names an object, which an event may report as missing.
    yield from (source.name for source in workload.sources)
    for variable in (variable for container in workload.containers for variable in container.env):
        key, value = key_named(variable.name), (variable.value or "")[:MAX_TEXT_LENGTH]
        if is_probably_secret(variable.name):
            continue
        if key.is_address and _NAME.fullmatch(value):
            yield value
        elif url := _URL_WITH_PASSWORD.fullmatch(value):
            yield url[1]


def _secrets_in(container: Container) -> Iterator[str]:
    for variable in container.env:
        value = variable.value or ""
        if is_probably_secret(variable.name) and not _is_pointer(value):
            yield value
        yield from _secrets_inside(value)
    in_command = _secrets_inside(" ".join(container.words))
    yield from (secret for secret in in_command if not _IN_COMMAND.fullmatch(secret))


def _secrets_inside(text: str) -> Iterator[str]:
    """Yield the secrets in a URL, a connection string, JSON or a command line."""
    text = text[:MAX_TEXT_LENGTH]
    passwords = _IN_URL.findall(text)
    named = (found for found in _NAMED.finditer(text) if is_probably_secret(found["name"]))
    values = (found["double"] or found["single"] or found["plain"] or "" for found in named)
    secrets = chain(passwords, map(unquote, passwords), values)
    yield from islice(filterfalse(_is_pointer, secrets), MAX_SECRETS_IN_TEXT)


def _is_pointer(value: str) -> bool:
    return is_path(value) or bool(_POINTER.fullmatch(value))

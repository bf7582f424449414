"""Mask the secrets that a pod's own spec contains, wherever a log or an event repeats them."""

import re
from collections.abc import Iterator
from urllib.parse import unquote

from service_precheck.core.redaction import Redactor
from service_precheck.core.secret_names import is_path, is_probably_secret
from service_precheck.core.secrets import MAX_UNMASKED_LENGTH
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.objects.stack import once_per_instance
from service_precheck.stack.model.objects.workloads import Workload

# Only the start of a longer value or command counts.
MAX_TEXT_LENGTH = 16_384
# The password in `SCHEME://USER:PASSWORD@`, and in Go's `USER:PASSWORD@tcp(db)`
_IN_URL = re.compile(r"(?:://[^\s:/@]*+:|^[\w.-]++:(?!//))(\S+)@(?!sha256:)")
# `password=x`, `"password": "x"` and `--password x`
_NAMED = re.compile(
    r"""(?<![\w.-])(?P<name>--[\w-]++(?= )|[\w.-]++(?=\s?=|":))(?:\s?=\s?|":\s?|\s)"""
    r"""(?="(?P<double>[^"]*)"|'(?P<single>[^']*)'|(?P<plain>[^\s;&"']+))"""
)
# Such a value only shows where a secret is.
_POINTER = re.compile(r"\w+://.*|\$\(\w+\)|\$\{\w+\}|\$[A-Z_]+|--.*")


def without_known_secrets(text: str, workload: Workload) -> str:
    """Return a text with `***` for each secret of a workload, even an encoded or cut one."""
    return _redactor(workload).redact(text)


@once_per_instance
def _redactor(workload: Workload) -> Redactor:
    # A container may repeat the secret of another one, as a proxy's client does.
    found = {secret for container in workload.containers for secret in _secrets_in(container)}
    # Almost every text contains a short value, such as `true`.
    return Redactor([secret for secret in found if len(secret) > MAX_UNMASKED_LENGTH], public="")


def _secrets_in(container: Container) -> Iterator[str]:
    named = [(variable.name, variable.value or "") for variable in container.env]
    texts = [*(value for _, value in named), " ".join(container.words)]
    for text in (text[:MAX_TEXT_LENGTH] for text in texts):
        for password in _IN_URL.findall(text):
            if not _POINTER.fullmatch(password):
                yield from (password, unquote(password))
        for found in _NAMED.finditer(text):
            named.append(
                (found["name"], found["double"] or found["single"] or found["plain"] or "")
            )
    for name, value in named:
        if is_probably_secret(name) and not (is_path(value) or _POINTER.fullmatch(value)):
            yield value

"""Understand why a pull has failed, from the texts of the kubelet, containerd and CRI-O."""

import re

from service_precheck.stack.why.answer.outlook import Reason

# A registry requires credentials, or rejects them.
_ABOUT_LOGIN = re.compile(r"(?i)authoriz|authenticat|credentials|denied|forbidden")
_DENIED = re.compile(r"(?i)denied|unauthorized|forbidden|no basic auth|authentication required")
_ABSENT = re.compile(r"(?i)not found|(manifest|name) unknown|no image found in|no such host")
# One of these among the errors of several attempts shows that the next pull may succeed. containerd
# adds `?ns=` to its requests for a mirror, and reports only the error of the first server.
_PASSING = re.compile(
    r"(?i)too ?many ?requests|timeout|deadline exceeded|connection (refused|reset)"
    r"|\b5\d\d (internal|bad|service|gateway)|\?ns=\S+: 404"
)
# The kubelet lists an error for each of its credentials.
_NEXT_ATTEMPT = re.compile(r", (?=rpc error: |failed to pull and unpack |initializing source )")


def without_anonymous_attempt(message: str) -> str:
    """Return a message without its last attempt if that lacked credentials, as it does on AKS."""
    *others, last = _NEXT_ATTEMPT.split(message)
    return ", ".join(others) if others and "anonymous token" in last else message


def is_about_login(message: str) -> bool:
    """Return True if other credentials may help."""
    return bool(_ABOUT_LOGIN.search(message))


def last_words(message: str) -> str:
    """Return the error itself. Each layer of containerd repeats the image before its own words."""
    return message.rpartition('": ')[2]


def reason_in(message: str, image: str, *, has_pull_secrets: bool) -> Reason:
    """Return whether the registry has refused an image, and how."""
    words = last_words(message).replace(image, "")
    if _PASSING.search(message.replace(image, "")):
        return Reason.OTHER
    if _DENIED.search(words):
        return Reason.REFUSED_PULL_SECRET if has_pull_secrets else Reason.PRIVATE_IMAGE
    return Reason.NO_IMAGE if _ABSENT.search(words) else Reason.OTHER

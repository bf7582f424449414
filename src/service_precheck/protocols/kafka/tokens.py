"""The access token that passes from one attempt to the next. Unlike `oauth`, this loads no h11."""

from dataclasses import dataclass


@dataclass(repr=False)
class Token:
    """An access token for the client with this `authorization`. The times are monotonic."""

    value: str
    authorization: str
    renewal: float
    expiry: float


class TokenCache:
    """The last token of a target, unless a broker has refused it."""

    token: Token | None = None

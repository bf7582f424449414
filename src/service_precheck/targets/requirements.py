"""What a server must do, in addition to what the options of its target say.

Each requirement is like an option, and says nothing about who has asked for it. Our syntax has no
words for them, because options such as `#role=primary` and `#require-auth=` already demand more.
"""

from enum import StrEnum


class Must(StrEnum):
    """Each value follows the words "the server must"."""

    # Unlike with `#role=primary`, only a clear objection counts.
    TAKE_WRITES = "take writes"
    # These are for PostgreSQL.
    LET_USER_WRITE = "let this user write"
    HAVE_USABLE_DATABASE = "have tables, or let this user create some"
    PROVE_IDENTITY = "prove its identity before it gets a password in clear text"
    ACCEPT_HASH = "not ask for a password in clear text"
    # This is for each server of Redis that an attempt reaches.
    ANSWER_FIRST = "answer before it gets the password"
    # These are for MongoDB.
    ANSWER_DIRECTLY = "answer directly, if the members that it lists do not"
    REPORT_ACCESS_CONTROL = "say whether it requires a login"


ABOUT_WRITES = frozenset((Must.TAKE_WRITES, Must.LET_USER_WRITE, Must.HAVE_USABLE_DATABASE))

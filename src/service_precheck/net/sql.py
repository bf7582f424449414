"""Interpret the results of SQL queries, for all SQL schemes."""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked

# PostgreSQL's false, the same as a text, and the value of a setting.
_FALSE = ("f", "false", "off")
# The most rows of a result. The largest public applications have about ten thousand migrations.
MAX_ALL_ROWS = 100_000
# The most bytes of a result with many rows.
MAX_ALL_ROWS_BYTES = 1 << 24

Row = tuple[str | None, ...]


def is_true(value: str | None) -> bool:
    """Return True for the text that PostgreSQL or MySQL sends for a true condition."""
    return value in ("t", "1")


def check_row(peer: str, row: Row | None) -> None:
    """Raise NotReady if a query has no first row, or if this row is a single NULL, false or 0.

    Queries such as `SELECT EXISTS (...)` and `SELECT count(*)` always return a row. The message
    never contains the server's text. Spaces at the end of a value do not count, because `char(n)`
    adds them.
    """
    if row is None:
        found = "no row"
    elif len(row) != 1:
        return
    elif row[0] is None:
        found = "NULL"
    elif (value := row[0].rstrip(" ")).lower() in _FALSE or set(row[0]) == {"\0"}:
        # MySQL sends BIT(n) as bytes.
        found = "false"
    elif set(value.removeprefix("-").replace(".", "", 1)) == {"0"}:
        found = "0"
    else:
        return
    raise blocked(Cause.MISSING_OBJECT, f"{peer} returns {found} for the query")

"""References in a dotenv file never turn a value into a wrong one."""

import pytest

from service_precheck.core.file_settings import Incomplete
from service_precheck.formats import dotenv


@pytest.mark.parametrize(
    ("written", "value"),
    [
        ("${OWN}-${REAL}-${EARLIER}-${LATER}", "own-real-earlier-later"),
        ('"$OWN/$REAL"', "own/real"),
        ("'${OWN} $OWN'", "${OWN} $OWN"),
        (r'"\${OWN} \$OWN"', "${OWN} $OWN"),
        ("${MISSING:-a}${EMPTY:-b}${OWN:-c}", "abown"),
        ("${MISSING-a}${EMPTY-b}", "a"),
        ("${MISSING:-${OWN}}", "own"),
        ("${OWN:?set it}", "own"),
        ("${LITERAL}", "${OWN}"),
        ("pa$ONLY_REAL${ONLY_REAL}", "pa$ONLY_REAL1"),
        ("pa$$word$", "pa$$word$"),
        (" # only a comment", ""),
        ('"two\nlines"', "two\nlines"),
    ],
)
def test_references(written, value):
    """The real variables come first, then this file, and then the earlier files."""
    text = f"OWN=own\nREAL=file\nEMPTY=\nLITERAL='${{OWN}}'\nVALUE={written}\nLATER=later\n"
    environment = {"REAL": "real", "ONLY_REAL": "1"}
    found = dotenv.read(text, environment, {"OWN": "earlier", "EARLIER": "earlier"})
    assert found["VALUE"] == value
    assert not isinstance(found["VALUE"], Incomplete)


@pytest.mark.parametrize("written", ["a${MISSING}b", "${VALUE}", "${MISSING:?set it}"])
def test_a_missing_name(written):
    """The reference stays, so that discovery sees a placeholder instead of a shorter password."""
    found = dotenv.read(f"VALUE={written}\nCOPY=${{VALUE}}", {}, {})
    assert found == {"VALUE": written, "COPY": written}
    assert all(isinstance(value, Incomplete) for value in found.values())


@pytest.mark.parametrize(
    ("written", "value"),
    [
        (r"'a\\b\c\n'", r"a\\b\c\n"),
        (r" 'a\\' # it's old", r"a\\"),
        (r"'it\'s'", "it's"),
        ("'a\\\r\nb'", "a\\\nb"),
        (r'"a\\b"', r"a\b"),
    ],
)
def test_backslashes(written, value):
    """In single quotes, a backslash escapes only a quote, as in Compose."""
    assert dotenv.read(f"A={written}\nB='b'", {}, {}) == {"A": value, "B": "b"}

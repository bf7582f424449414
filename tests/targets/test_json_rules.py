"""Tests for the rules that compare one value in a JSON document."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.core.errors import UsageError
from service_precheck.targets.options.json_rules import JsonRule, shown, values

TOP = {
    "status": "UP",
    "count": 3,
    "load": 1.5,
    "ready": True,
    "off": False,
    "none": None,
    "empty": "",
    "items": [{"name": "x"}, 1.5],
    "docs": "12",
    "version": "1.10",
    "sign": ">x",
    "either": "a|b",
    "pipe": "a | length",
    "a.b": {"c d": 1},
    "my-db": {"0": "zero"},
    "$schema": "s",
}


def accepts(text: str) -> bool | None:
    """Return whether a rule accepts its value in TOP, or None if there is no such value."""
    rule = JsonRule(text)
    try:
        return bool(rule.accepts(rule.look(TOP)))
    except LookupError:
        return None


@pytest.mark.parametrize(
    ("path", "found"),
    [
        ("status", "UP"),
        ("$.status", "UP"),
        (".status", "UP"),
        ("{.status}", "UP"),
        ("$['status']", "UP"),
        ("$schema", "s"),
        ("items[0].name", "x"),
        ("items.0.name", "x"),
        (".items.[0].name", "x"),
        ("$.items[1]", "1.5"),
        ("ready", "true"),
        ("none", "null"),
        ("items", "a list"),
        ("my-db", "an object"),
        ("my-db.0", "zero"),
        ('."my-db"["0"]', "zero"),
        ('a\\.b["c d"]', "1"),
        ("items[2]", None),
        (f"items.{'9' * 5000}", None),
        ("items.name", None),
        ("status[0]", None),
        ("status.x", None),
        ("my-db[0]", None),
        ("[0]", None),
        ("Status", None),
    ],
)
def test_paths(path: str, found: str | None) -> None:
    """A path leads to a value, whether it is written as in jq, JSONPath or kubectl."""
    rule = JsonRule(path)
    if found is None:
        with pytest.raises(LookupError):
            rule.look(TOP)
    else:
        assert shown(rule.look(TOP)) == found


@pytest.mark.parametrize(
    ("text", "accepted"),
    [
        # A value that exists: the same as `jq -e`.
        ("status", True),
        ("empty", True),
        ("items", True),
        ("off", False),
        ("none", False),
        ("other", None),
        # Text
        ("status:UP", True),
        ("status=UP", True),
        ("status==UP", True),
        ('.status == "UP"', True),
        ("{.status}=UP", True),
        ("status: 'UP'", True),
        ("status:up", False),
        ("status:UP|WARN", True),
        ("status:\"WARN\"|'UP'", True),
        ("status:DOWN|WARN", False),
        ("status:!DOWN", True),
        ('.status != "DOWN"', True),
        ("status:!UP|WARN", False),
        ("status:!UP | WARN", False),
        ("status:!WARN | UP", False),
        ("status:'WARN' | 'UP'", True),
        ("other:!UP", None),
        ("none:null", True),
        ("none:!starting", False),
        ("none:!", False),
        ("items:!x", False),
        ("my-db:!zero", False),
        ("off:!true", True),
        ("items.length:!0", True),
        ("ready:true", True),
        ("empty:", True),
        ("empty:!", False),
        ("status:!", True),
        ('sign:">x"', True),
        ('either:"a|b"', True),
        ("either:a|b", False),
        # Numbers
        ("count:3", True),
        ("count:3.0", True),
        ("load:1.50", True),
        ("version:1.1", False),
        ("ready:1", False),
        ("count:>0", True),
        ("count:>3", False),
        ("count:>=3", True),
        ("count > 2.5", True),
        ("count<3", False),
        ("count<=3", True),
        ("count:<1e3", True),
        ("docs:>9", True),
        ("version:>1", False),
        ("ready:>0", False),
        ("none:<1", False),
        ("items:>0", False),
        ("items.length:>1", True),
        (".items | length >= 3", False),
        (".status | length == 2", True),
        (".my-db | length > 0", True),
        (".count | length > 0", None),
        (".my-db != null", True),
        (".items == null", False),
        ("status.length:2", None),
        ("pipe:'a | length'", True),
    ],
)
def test_comparisons(text: str, accepted: bool | None) -> None:
    """Numbers are compared as numbers, and everything else as text.

    A missing value is never accepted.
    """
    assert accepts(text) == accepted


@pytest.mark.parametrize(
    ("text", "wrong"),
    [
        ("", "the path lacks a name"),
        ("..", "the path lacks a name"),
        (":x", "the path lacks a name"),
        ("a.", "the path lacks a name"),
        ("a..b", "the path lacks a name"),
        ("$..b", "the path lacks a name"),
        ("a[", "[ is not an index"),
        ("a[0", "[0 is not an index"),
        ("a[x]", "[x] is not an index"),
        ("a[-1]", "[-1] is not an index"),
        ("a[*].b", "[*] is not an index"),
        ("a[?(@.b==1)]", "filters are not supported"),
        ("a[0]b", "a dot or a colon is missing before 'b'"),
        ("a | keys", "put a name with '|' in quotes"),
        ("a b:c", "put a name with ' ' in quotes"),
        ("{.a", "a } or the : after it is missing"),
        ('"a', 'the closing " is missing'),
        ("a:>x", 'for a text that starts with >, write a:">x"'),
        ("a:<", 'for a text that starts with <, write a:"<"'),
        ("a:>1|2", "> needs a number"),
        ("a:!DOWN|!UP", "!A|B for neither"),
        *(
            (text, "contains an operator that is not supported")
            for text in ('.a !== "B"', ".a != B && .c", ".a != B or .c != D", "a:!(B|C)", "a:!~B")
        ),
        *(
            (f".a {sign} {right}", "not an expression")
            for sign in ("==", "!=")
            for right in (".b", "$.b", "5 and .b", "4+1", "[]", "{}", "1 | not", '"\\(.b)"', "")
        ),
        *((f".a{operator}.b > 1", "in quotes") for operator in ("+", "-", "/", "%", "//")),
        ("a:>nan", "> needs a number"),
        ('a:"b', "does not end at its closing quote"),
        ('.a == "b" and .c == "d"', "does not end at its closing quote"),
    ],
)
def test_errors(text: str, wrong: str) -> None:
    """A rule that could never be met as its author meant it raises UsageError."""
    with pytest.raises(UsageError) as caught:
        JsonRule(text)
    assert wrong in str(caught.value)


@given(text=st.text(alphabet="ab.[]0\\:=!<>|'\"{}$ ", max_size=12))
def test_any_rule(text: str) -> None:
    """Every text is a rule or raises UsageError. Every rule can judge every value."""
    try:
        rule = JsonRule(text)
    except UsageError:
        return
    samples: tuple[object, ...] = (None, True, 1, 1.5, "a", [], {})
    for value in samples:
        assert rule.accepts(value) in (True, False, None)
    assert rule.path
    assert rule.expected()


@pytest.mark.parametrize(
    ("text", "good", "bad"),
    [
        ("$:1", b"1\n", b"0"),
        (".:1", b"1", b'{"$": 1}'),
        ("$", b"true", b"false"),
        (".", b"{}", b"null"),
        ('. == "UP"', b'"UP"', b'"DOWN"'),
        (". | length > 0", b"[1]", b"[]"),
        ('"$":1', b'{"$": 1}', b"1"),
    ],
)
def test_the_whole_document(text: str, good: bytes, bad: bytes) -> None:
    """`$` and `.` mean the whole document, as in JSONPath and jq."""
    assert [bool(values(body, (text,))[0][2]) for body in (good, bad)] == [True, False]


def test_a_text_in_quotes_is_not_a_number() -> None:
    """Only an alternative without quotes is equal to another spelling of the same number."""
    assert not accepts('load:"1.50"')
    assert not accepts('load:2|"1.50"')
    assert accepts('load:!"1.50"')
    assert accepts('load:"1.5"')
    assert accepts('load:"2"|1.50')
    assert not accepts("ready:1")

"""The grammar of targets.

Each valid target can be read and written, and a message about a wrong one contains no secrets.
"""

import string
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import HealthCheck, assume, example, given, settings
from hypothesis import strategies as st

from service_precheck.connections.kinds import kind_of
from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.core.secrets import Password
from service_precheck.core.verdict import ready
from service_precheck.reading import parse, parse_all
from service_precheck.targets import schemes, values
from service_precheck.targets.building.group_rules import can_be_gone, repeated
from service_precheck.targets.common_options import COMMON, NAME, OUTERMOST, SUCCESSES, TIMEOUT
from service_precheck.targets.groups import GROUP_OPTIONS, Group, GroupKind, Node, leaves
from service_precheck.targets.lines import lines
from service_precheck.targets.option import AnyOption
from service_precheck.targets.target import Form, Scheme, Target


def load(name: str) -> Scheme:
    scheme = schemes.load(name)
    assert scheme is not None
    return scheme


SCHEMES = tuple(load(name) for name in schemes.BUILT_IN)

LABELS = st.text("ab01_-", min_size=1, max_size=12).map(lambda label: f"x{label}")
NAMES = st.builds(
    lambda labels, dot: ".".join(labels) + "." * dot,
    st.lists(LABELS, min_size=1, max_size=4),
    st.booleans(),
)
IPV6 = st.ip_addresses(v=6).map(str)
ZONES = st.builds("{}%{}".format, IPV6, st.text("eth0123", min_size=1, max_size=6))
HOSTS = st.one_of(NAMES, st.ip_addresses(v=4).map(str), IPV6, ZONES)
TEXTS = st.text(
    st.characters(exclude_characters="\0", exclude_categories=["Cs"]), min_size=1, max_size=30
)
URL = "".join(sorted(set(string.printable) - set(string.whitespace) - set("#?")))
TAILS = st.text(URL, max_size=30).filter(lambda tail: "$" not in tail)
# An @ in the name of a parameter looks like the end of a password, so it is an error.
QUERIES = TAILS.filter(
    lambda tail: all("@" not in item.partition("=")[0] for item in tail.split("&"))
)
PATHS = st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"]), max_size=30)


def values_of(option: AnyOption) -> st.SearchStrategy[object] | None:
    """Generate values for an option.

    Return None if the option's values have a grammar of their own.
    """
    known: dict[values.ValueKind[Any], st.SearchStrategy[object]] = {
        values.TEXT: TEXTS,
        values.PATH: TEXTS,
        values.VARIABLE: TEXTS,
        values.FLAG: st.booleans(),
        values.NUMBER: st.integers(1, 1_000_000),
        values.COUNT: st.integers(0, 1_000_000),
        values.SIZE: st.integers(0, 10**12),
        values.PORT: st.integers(1, 65535),
        values.DURATION: st.floats(1e-6, 1e8).map(lambda x: round(x, 6)),
    }
    if option.kind in known:
        return known[option.kind]
    if "|" in option.kind.shape:
        words = option.kind.shape.replace(":PORT", ":3128").split("|")
        return st.sampled_from(words).map(option.kind.read)
    return None


@st.composite
def given_options(draw: st.DrawFn, table: tuple[AnyOption, ...]) -> tuple[tuple[str, object], ...]:
    """Generate options from a table, with values.

    Only an option that may be repeated appears twice.
    """
    readable = [option for option in table if values_of(option) is not None]
    chosen = draw(st.lists(st.sampled_from(readable), max_size=4))
    options: list[tuple[str, object]] = []
    for option in chosen:
        if option.many or all(name != option.name for name, _ in options):
            strategy = values_of(option)
            assert strategy is not None
            options.append((option.name, draw(strategy)))
    assume(not {("optional", True), ("on-lost", "leave")} <= set(options))
    if "on-timeout" in dict(options) and "timeout" not in dict(options):
        options.append(("timeout", 120.0))
    return tuple(options)


@st.composite
def targets(draw: st.DrawFn, common: tuple[AnyOption, ...]) -> Target:
    """Generate targets of all built-in schemes.

    Besides the scheme's own options, they have those in `common`.
    """
    scheme = draw(st.sampled_from(SCHEMES))
    parts: dict[str, object] = {}
    if scheme.form == "path":
        parts["path"] = "/" + draw(PATHS)
    elif scheme.form == "object":
        parts["path"] = draw(st.sampled_from(("pod/a", "shop/job/b", "thing.example.org/c", "pod")))
    elif scheme.form == "name":
        parts["host"] = draw(NAMES)
        parts["bare"] = draw(st.booleans())
    else:
        parts["host"] = draw(HOSTS)
        parts["port"] = draw(st.integers(1, 65535))
        parts["bare"] = scheme.name == "tcp" and draw(st.booleans())
    if scheme.form == "hosts":
        more = draw(st.lists(st.tuples(HOSTS, st.integers(1, 65535)), max_size=3))
        assume(len({(parts["host"], parts["port"]), *more}) == 1 + len(more))
        parts["more"] = tuple(more)
    if scheme.form in ("url", "hosts"):
        # Most protocols allow at most one word in the path, so an empty path is likely here.
        parts["path"] = draw(st.just("/") | TAILS.map("/{}".format))
        # The parser encodes or rejects an @ in the path of a driver's URL, because it may end a
        # password.
        assume(scheme.name in ("http", "https") or "@" not in str(parts["path"]))
        parts["query"] = draw(st.just("") | QUERIES)
        parts["user"] = draw(st.just("") | TEXTS)
        parts["password"] = Password(draw(st.just("") | TEXTS))
    if kind_of(f"{scheme.name}://").service:
        # As the drivers do, the parser decodes the hosts and the path, and reads the parameters.
        assume("%" not in f"{parts['host']}{parts.get('more')}")
        if "path" in parts:
            paths = ("/",) if scheme.name == "nats" else ("/", "/1", "/shop", "/a%20b")
            parts.update(path=draw(st.sampled_from(paths)), query="")
    if scheme.name == "clickhouse":
        # The parser adds #tls for these ports.
        assume(parts["port"] not in (443, 8443, 9440))
    given = draw(given_options((*scheme.options, *common)))
    target = Target(scheme, given=given, **parts)  # type: ignore[arg-type]
    assume(not scheme.errors(target))
    return target


def fits_under_not(target: Target) -> bool:
    """Return False if the parser adds a flag to a target under `not`, or rejects its options."""
    if not all(option.negatable for option in target.given_options):
        return False
    names = {option.name for option in target.scheme.objects}
    objects = [name for name, _ in target.given if name in names]
    return not target.scheme.not_implies and len(objects) < 2 and target[SUCCESSES] == 1


def groups(
    members: st.SearchStrategy[Node], table: tuple[AnyOption, ...]
) -> st.SearchStrategy[Node]:
    """Generate groups with options from a table."""
    options = given_options(table)
    several = st.lists(members, min_size=1, max_size=4).map(tuple)

    def group(
        kind: GroupKind,
        nodes: tuple[Node, ...],
        share: float,
        given: tuple[tuple[str, object], ...],
    ) -> Group:
        count = len(nodes)
        need = {"all": count, "any": 1, "quorum": count // 2 + 1}.get(kind, 0)
        assume(kind in ("all", "any") or repeated(list(nodes)) is None)
        return Group(kind, need or 1 + int(share * count), nodes, given)

    plain = st.builds(
        group, st.sampled_from(list(GroupKind)[:4]), several, st.floats(0, 0.99), options
    )
    gone = members.filter(lambda node: can_be_gone(node) and all(map(fits_under_not, leaves(node))))
    gone = gone.filter(lambda item: not (isinstance(item, Group) and item.kind == "not"))
    nots = st.builds(lambda member, given: Group(GroupKind.NOT, 1, (member,), given), gone, options)
    return plain | nots


# The options that a member of a group can have.
OF_MEMBERS = tuple(option for option in COMMON if option not in OUTERMOST)
MEMBERS: st.SearchStrategy[Node] = st.recursive(
    targets(OF_MEMBERS), lambda members: groups(members, (NAME, TIMEOUT)), max_leaves=6
)
NODES = targets(COMMON) | groups(MEMBERS, GROUP_OPTIONS)


def errors(text: str) -> tuple[InvalidInput, ...]:
    with pytest.raises(UsageError) as raised:
        parse_all([(text, "argument 1")])
    return raised.value.errors


relaxed = settings(
    max_examples=60,
    suppress_health_check=list(HealthCheck),
    deadline=None,
)


@pytest.mark.slow
@relaxed
@given(NODES)
def test_reading_is_the_inverse_of_writing(node: Node) -> None:
    """`spelled` returns a text from which `parse` makes the same target or group again."""
    assert parse(node.spelled()) == node


@pytest.mark.slow
@relaxed
@given(NODES)
def test_the_output_is_printable(node: Node) -> None:
    """The names and addresses in the output contain only printable characters."""
    for shown in (node.name, str(node), *(leaf.address() for leaf in leaves(node))):
        assert shown.isprintable()
    assert str(parse(node.spelled())) == str(node)


ALPHABET = st.text(
    st.sampled_from(":/?#@&=,()%[] $.-{}")
    | st.sampled_from("ab1é\0\n\x1b\u0663\u202e\u200f\udc80")
    | st.characters()
)
STARTS = (
    "",
    "all(",
    "any(a,",
    "atleast(2,",
    "not(",
    "http://",
    "tcp://",
    "dns://",
    "file://",
    "exec://",
    "[",
)


@pytest.mark.slow
@settings(relaxed, max_examples=500)
@given(st.sampled_from(STARTS), ALPHABET)
@example("", "any(" * 100)
@example("", "any(" * 5000)
@example("", ")" * 100)
@example("", "a:0")
@example("", "http://[::1%25")
@example("", "%")
@example("", "file:///%ff%00%")
def test_arbitrary_text_never_crashes(start: str, text: str) -> None:
    """Any text is a valid target, or has errors with printable messages."""
    found: tuple[InvalidInput, ...] = ()
    try:
        node = parse_all([(start + text, "argument 1")])
    except UsageError as error:
        found = error.errors
    else:
        assert parse_all([(member.spelled(), "") for member in node.members]) == node
        assert all(leaf.name.isprintable() for leaf in leaves(node))
    for caught in found:
        assert caught.place == "argument 1"
        assert caught.problem
        assert caught.correction
        assert str(caught).isprintable()


@pytest.mark.slow
def test_ten_mebibytes() -> None:
    """Even for 10 MiB of text, there are few messages, and they are short."""
    for text in (
        "a" * (10 << 20),
        "any(" + "a," * (5 << 20),
        "http://u:" + "s3cr3t" * (2 << 20) + "@h",
    ):
        (error,) = errors(text)
        assert "65536 are allowed" in error.problem
        assert len(str(error)) < 300
        assert "s3cr3t" not in str(error)
    with pytest.raises(UsageError) as raised:
        parse_all(lines("a\n" * (5 << 20), "file"))
    assert "more than 10000 targets" in str(raised.value)
    with pytest.raises(UsageError) as raised:
        parse_all(lines("://\n" * (1 << 20), "file"))
    assert len(raised.value.errors) < 200


@pytest.mark.parametrize(
    ("text", "spelled"),
    [
        ("mysql-0.mysql.namespace", "mysql-0.mysql.namespace"),
        ("mysql-read.namespace:3306", "mysql-read.namespace:3306"),
        ("redis:6379", "redis:6379"),
        ("[::1]:80", "[::1]:80"),
        ("[fe80::1%eth0]:80", "[fe80::1%eth0]:80"),
        ("http://[fe80::1%25eth0]:80/", "http://[fe80::1%eth0]:80/"),
        ("HTTP://Example.com", "http://Example.com:80/"),
        (
            "https://h/a?b=1#status=200,404#status=3xx#method=head",
            "https://h:443/a?b=1#status=200#status=404#status=3xx#method=HEAD",
        ),
        ("exec:///usr/bin/pg_isready#arg=-h#arg=db", "exec:///usr/bin/pg_isready#arg=-h#arg=db"),
        ("tcp://db:5432#expect=a%23b", "tcp://db:5432#expect=a%23b"),
        ("file:///tmp/a%20b%3F", "file:///tmp/a%20b%3F"),
        ("file:///tmp/a%5B1]", "file:///tmp/a%5B1]"),
        ("http://a/x,y?z=http://b,http://c", "http://a:80/x,y?z=http://b,http://c"),
        ("http://a/#header=Referer: http://b", "http://a:80/#header=Referer: http://b"),
        ("any( a , b:80 )#name=cache", "any(a, b:80)#name=cache"),
        ("any(file:///a%2Cb%29, c)", "any(file:///a%2Cb%29, c)"),
        ("all(any(a, b)#name=x, not(c))", "all(any(a, b)#name=x, not(c))"),
        ("atleast(2, a, b, c)", "atleast(2, a, b, c)"),
        ("quorum(a, b, c)#timeout=90s", "quorum(a, b, c)#timeout=90s"),
        ("any(a, b)#optional=true", "any(a, b)#optional"),
        ("all(a, b)#on-lost=leave", "all(a, b)#on-lost=leave"),
        ("  a  ", "a"),
    ],
)
def test_examples(text: str, spelled: str) -> None:
    """Every form of target in the documentation can be read and written."""
    assert parse(text).spelled() == spelled
    assert parse(spelled).spelled() == spelled


def test_which_scheme_a_bare_target_has() -> None:
    """Without a scheme, a host with a port is `tcp`, and a name alone is `dns`. Only a word before
    `://` is a scheme."""
    for text, scheme in (
        ("a.b", "dns"),
        ("http:80", "tcp"),
        ("tcp://a:1", "tcp"),
        ("[::1]:1", "tcp"),
    ):
        leaf = parse(text)
        assert isinstance(leaf, Target)
        assert leaf.scheme.name == scheme


@pytest.mark.parametrize(
    ("text", "message", "advice"),
    [
        ("", "the target is empty", "write a name, HOST:PORT or a URL"),
        ("a:0", "the port is not valid", "1 to 65535"),
        ("a:65536", "the port is not valid", "1 to 65535"),
        ("a:٣", "the port is not valid", "1 to 65535"),
        ("host:cache", "the port is not valid", "1 to 65535"),
        ("a:80:90", "the port is not valid", "1 to 65535"),
        ("mysql://app:pw@a:x,b/shop", "the port is not valid", "1 to 65535"),
        ("a:", "the port is missing", "HOST:PORT"),
        ("tcp://db", "the port is missing", "HOST:PORT"),
        ("http://api:/up", "the port is missing", "HOST:PORT"),
        ("etcd://a:1,b:", "the port is missing", "HOST:PORT"),
        ("5432", "a port number without a host", "HOST:PORT"),
        ("::1", "needs brackets", "[ADDRESS]:PORT"),
        ("mysql://::1", "needs brackets", "[ADDRESS]:PORT"),
        ("[::1", "not an IPv6 address", "[2001:db8::1]:80"),
        ("[db]:80", "not an IPv6 address", "[2001:db8::1]:80"),
        ("mysql://[::x]", "not an IPv6 address", "[2001:db8::1]:80"),
        ("tcp://[fe80::1%a b]:80", "not an IPv6 address", "[2001:db8::1]:80"),
        ("10.0.0.1", "an IP address, so there is no name", "ADDRESS:PORT"),
        ("10.0.0.256:80", "the IP address is not valid", "0 to 255"),
        ("dns://db:53", "takes no", "dns://NAME"),
        ("dns://db/x", "takes no", "dns://NAME"),
        ("dns://me@db", "does not take credentials", "dns://NAME"),
        ("bücher.example", "not ASCII", "xn--"),
        ("a+b:80", "the host name is not valid", "letters"),
        ("a..b", "the host name is not valid", "letters"),
        ("--timeout", "the host name is not valid", "letters"),
        ("http://tcp(db:80)/x", "the host name is not valid", "letters"),
        ("http://", "the host is missing", "HOST"),
        ("mysql://app@:3306/shop", "the host is missing", "HOST"),
        ("mysql:///run/mysqld.sock", "socket is not a host", "#unix-socket="),
        ("http://a/x,http://b/x", "several URLs", "any(A, B)"),
        ("http://a/x http://b/x", "several URLs", "any(A, B)"),
        ("http://a#contains=y,http://b", "several URLs", "any(A, B)"),
        ("unix:///a,unix:///b", "several URLs", "any(A, B)"),
        ("etcd://a:1,etcd://b", "the scheme is repeated", "HOST:PORT,HOST:PORT"),
        ("http://a/x #status=204", "a space before a #", "remove it"),
        ("file:///x/*#absent", "is not a wildcard", "name one file"),
        ("not(file:///x/[0-9])", "is not a wildcard", "name one file"),
        ("file:///x/a.{crt,key}", "is not a wildcard", "name one file"),
        ("file:///x -timeout 3", "contains a space", "%20"),
        ("http://h/a b", "contains a space", "%20"),
        ("http://h/é", "contains a space", "%20"),
        ("file://tmp/x", "not absolute", ":///PATH"),
        ("exec://pg_isready", "not absolute", ":///PATH"),
        ("mysql://u:1/b@h/x", "not encoded", "%2F"),
        ("http://:a/b@h", "not encoded", "%2F"),
        ("http://u:1#b@h/x", "not encoded", "%2F"),
        ("kafka://u:1/b@h", "not encoded", "%2F"),
        ("any(redis://:a)b@h, b)", "not encoded", "%29"),
        ("any(redis://u:a,b@h, b)", "not encoded", "%29"),
        ("nosuch://db", "there is no scheme", "use one of dns, tcp"),
        ("exec:///bin/sh#arg=-c#arg=x${#a}", "has no such option", "%23"),
        ("a#timeout=5x", "duration", "500ms"),
        ("a#timeout=-5", "duration", "500ms"),
        ("a#timeout=0", "duration", "500ms"),
        ("a#min=0", "out of range", "1 to 1000000"),
        ("a#min", "the value is missing", "#min=N"),
        ("a#min=1#min=2", "appears twice", "keep one of them"),
        ("a#type=MX", "not a valid value", "A, AAAA"),
        ("any()", "has no members", "any(TARGET, ...)"),
        ("any(a", "any( is not closed", "add the missing )"),
        ("any(a,", "any( is not closed", "add the missing )"),
        ("any(a, all(b)", "any( is not closed", "add the missing )"),
        ("any(a,)", "is missing", "remove the comma"),
        ("any(a, b))", "follows the end", "%29"),
        ("any(a, b) c", "follows the end", "%29"),
        ("not(mysql://u@h#query=SELECT count(*))", "follows the end", "%29"),
        ("any(all(a) b)", "a comma is missing", "add it"),
        ("any(a, b)#interval=3s", "a group has no option", "after each target"),
        ("not(a, b)", "takes one member", "not(any(A, B))"),
        ("atleast(a, b)", "needs a number", "atleast(2,"),
        ("atleast(3, a, b)", "out of range", "1 to 2"),
        ("atleast(0, a, b)", "out of range", "1 to 2"),
        ("any(a#optional, b)", "cannot have", "outermost group"),
        ("all(any(a, b)#on-lost=leave, c)", "cannot have", "outermost group"),
        ("a#optional#on-lost=leave", "contradict", "remove"),
        ("any(a, b)#on-lost=leave#optional", "contradict", "remove"),
        ("file:///%00", "NUL", "remove %00"),
        ("file:///%zz", "two hexadecimal digits", "%25"),
        ("file:///%ff", "not UTF-8", "UTF-8"),
        ("#name=x", "is missing", "write one"),
        ("a" * 64, "the host name is not valid", "at most 63"),
        ("any(" * 40 + "a" + ")" * 40, "more than 32 levels deep", "use fewer levels"),
        ("a\0b", "not printable", "remove it"),
        ("a\u202eb", "not printable", "remove it"),
        ("a\udc80", "not printable", "remove it"),
        ("cd /app\n./start", "several lines", "one target"),
    ],
)
def test_each_error_has_a_correction(text: str, message: str, advice: str) -> None:
    """Each message states what is wrong and what to write instead."""
    found = errors(text)
    assert any(message in error.problem and advice in error.correction for error in found), [
        str(error) for error in found
    ]
    assert all(error.place == "argument 1" for error in found)


def test_all_errors_come_at_once() -> None:
    """The error lists the errors in all targets. A group ends at its first invalid member."""
    with pytest.raises(UsageError) as raised:
        parse_all([("a:0#foo=1", "argument 1"), ("ok", "argument 2"), ("any(b:x, c#min=y)", "f:7")])
    assert [error.place for error in raised.value.errors] == ["argument 1"] * 2 + ["f:7"]
    assert str(raised.value).count("\n") == 2


def test_a_file_of_targets() -> None:
    """Each line of a file is a target.

    A # starts a comment at the beginning of a line, or after white space. An option after a space
    is not a comment, because the gate would silently check less.
    """
    text = (
        "# all\na\n\n  b:80 # the cache\r\nhttp://c/#status=204 #x\n\t# no\nd#min=2\n #a=b\n"
        "e #min=2 # x=y\n"
    )
    assert list(lines(text, "t")) == [
        ("a", "t:2"),
        ("b:80", "t:4"),
        ("http://c/#status=204", "t:5"),
        ("d#min=2", "t:7"),
        ("e #min=2", "t:9"),
    ]


@pytest.mark.parametrize("password", ["Wrong #Secret9", "1Wrong # Secret9", "Wrong horse #Secret9"])
def test_a_comment_does_not_cut_a_password(password: str) -> None:
    """A password with a space and a # is an error, and the message shows no part of it."""
    with pytest.raises(UsageError) as raised:
        parse_all(lines(f"postgresql://app:{password}@db/x", "f"))
    assert not any(word in str(raised.value) for word in ("Wrong", "horse", "Secret9"))


@pytest.mark.parametrize(
    "text", ["tcp://a:80", "http://a:80/x", "tcp://[::1]:80", "redis://u:p@a", "tcp://a:$(PORT)"]
)
def test_a_comment_may_contain_an_at_sign(text: str) -> None:
    """After a complete target, a comment with an @ is still a comment."""
    assert list(lines(f"{text} # ask ops@example.org", "f")) == [(text, "f:1")]


CANARY = "c4N4ry7x"
# A secret made of short words. None of them is long enough to be masked alone.
CHOPPED = "k7-x2!q9"
PLACES = (
    "http://user:{}@host/",
    "http://{}@host/",
    "https://user:{}@host:8443/path?x=1#status=200",
    "http://host/?token={}",
    "http://host/p?a=1&token={}&b=2",
    "http://host/?{}",
    "http://host/#header=Authorization: Bearer {}",
    "http://host/#password={}",
    "tcp://host:80#send=AUTH {}",
    "tcp://host:80#token={}#name=x",
    "any(http://host/?token={}, b)",
    "any(a, http://user:{}@host/)#name=x",
    "all(a#name=x, any(http://host/?k={}))",
    "user:{}@host:80",
    "jdbc:mysql://host/db?user=u&password={}&sslMode=REQUIRED",
    "any(a, postgresql://u:{}@host%2Cb/db?sslmode=require)",
    "user:{}@tcp(host:3306)/db?parseTime=true",
    "host=host user=u password='{}' dbname=db",
    "mysql:host=host;dbname=db;password={}",
    "Server=host;Port=3306;Uid=u;Pwd={};Database=db",
    "dotnet:redis:host,password={},ssl=true",
    "jdbc:oracle:thin:u/{}@host:1521/db",
)
SEPARATORS = st.sampled_from(":/?#@&=,()%[] $.-é\0")
MUTATIONS = st.lists(st.tuples(st.floats(0, 0.999), SEPARATORS), max_size=3)


def shown_of(text: str) -> list[str]:
    """Return everything that the output shows about a wrong target.

    Return nothing for a valid one.
    """
    try:
        parse(text)
    except UsageError as error:
        return [str(error), *(repr(found) for found in error.errors)]
    return []


@pytest.mark.parametrize(
    "place", [place for place in PLACES if place[:4] in ("http", "tcp:", "any(", "all(")]
)
def test_a_target_shows_no_secret_of_its_own(place: str) -> None:
    """The name and the address of a valid target do not contain its secret."""
    if "password=" in place or "token={}#name" in place:
        assert shown_of(place.format(CANARY))
        return
    node = parse(place.format(CANARY))
    for shown in (node.name, str(node), *(leaf.address() for leaf in leaves(node))):
        assert CANARY not in shown


@pytest.mark.parametrize("place", PLACES)
def test_no_secret_is_shown(place: str) -> None:
    """Messages about a wrong target never contain its secret, wherever the secret is."""
    good = place.format(CANARY)
    broken: tuple[Callable[[str], str], ...] = (
        lambda text: text + "#nosuch=1",
        lambda text: text + ")",
        lambda text: "any(" + text,
        lambda text: "x" + text,
        lambda text: text.replace("//", "/"),
        lambda text: text.replace("//", "///"),
        lambda text: text.replace("host", "ho st"),
        lambda text: text.replace("host", "hö/st"),
        lambda text: text.replace("host", "host:99999"),
        lambda text: text.replace("host", "host:" + CANARY),
        lambda text: text.replace(CANARY, CANARY + "\x1b"),
        lambda text: text.replace(CANARY, CANARY + "%zz"),
        lambda text: text.replace(CANARY, "%" + CANARY),
        lambda text: text.replace(CANARY, f"a/{CANARY}"),
        lambda text: text.replace(CANARY, f"a#{CANARY}"),
        lambda text: text.replace(CANARY, f"a?{CANARY}"),
        lambda text: text.replace(CANARY, f"a,{CANARY}"),
        lambda text: text.replace(CANARY, f"a){CANARY}"),
        lambda text: text.replace(CANARY, f"a {CANARY}"),
        lambda text: text.replace(CANARY, f"a@{CANARY}@"),
        lambda text: text.replace(CANARY, f"$({CANARY}"),
        lambda text: text.replace("@", ""),
        lambda text: text.replace(CANARY, f"@{CANARY}"),
    )
    for change in broken:
        text = change(good)
        for shown in shown_of(text):
            assert CANARY not in shown, text


@pytest.mark.slow
@settings(relaxed, max_examples=400)
@given(st.sampled_from(PLACES), MUTATIONS, st.sampled_from([CANARY, CHOPPED]))
@example("http://{}@host/", [(0.0, "/"), (0.625, "?"), (0.625, ":")], CANARY)
@example("host=host user=u password='{}' dbname=db", [(0.0, "?"), (0.6875, "&")], CANARY)
@example("host=host user=u password='{}' dbname=db", [(0.0, "@")], CHOPPED)
@example("http://host/p?a=1&token={}&b=2", [(0.8, "#")], CHOPPED)
def test_no_mutation_shows_a_secret(
    place: str, mutations: list[tuple[float, str]], canary: str
) -> None:
    """The secret stays masked even if separators in wrong places change the target's structure."""
    text = place
    for where, separator in mutations:
        at = int(where * len(text))
        if text[at - 1 : at + 1] != "{}":
            text = text[:at] + separator + text[at:]
    text = text.replace("{}", canary)
    for shown in shown_of(text):
        assert canary not in shown


@pytest.mark.parametrize(
    "text",
    [
        "host/a:{}@x",
        "https:/u:{}@h/x",
        "db:{}@host/x",
        "u:{}@h:80",
        "u:{}/z@h",
        "host:{}",
        "[::1]:{}",
        ":mysql:host=host;db#name=db;password={}",
        ":mysql:host=host;db#name=db;pass/word={}",
        ":mysql:host=host;db#name=db;pass,word={}",
        "@jdbc:mysql://host/db?#user=u&password={}&ss:lMode=REQUIRED",
        "\0host=host #user=u pass-word='{}' dbname=db",
    ],
)
@pytest.mark.parametrize("secret", [CANARY, CHOPPED, "q-7\\x-y2"])
def test_a_password_of_short_words_is_masked(text: str, secret: str) -> None:
    """A password is masked even if all its words are short."""
    for shown in shown_of(text.format(secret)):
        assert secret not in shown
        assert repr(secret)[1:-1] not in shown


def test_a_secret_in_a_query_is_masked_decoded_too() -> None:
    """A value in a URL's query is a secret both as written and after decoding."""
    (leaf,) = leaves(parse("http://host/?token=s3%2Bcr%C3%A9t+x%zz"))
    assert set(leaf.secrets) == {"s3%2Bcr%C3%A9t+x%zz", "s3+crét x%zz"}


@pytest.fixture
def several_hosts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Add the scheme `seats://`, whose targets may have several hosts."""
    made = Scheme(
        *("seats", Form.HOSTS, lambda *_: ready("the seat is free")),
        proves="the seat is free",
        not_proves="that it is comfortable",
        example="seats://a,b",
        port=2181,
    )
    load = schemes.load
    monkeypatch.setattr(schemes, "load", lambda name: made if name == "seats" else load(name))


@pytest.mark.usefixtures("several_hosts")
def test_several_hosts() -> None:
    """If a scheme accepts several hosts, you separate the hosts with commas. Each host may have a
    port."""
    target = parse("seats://user@zk-0.zk,zk-1.zk:2182,[::1]:2183,10.0.0.9/path?a=b#timeout=5s")
    assert isinstance(target, Target)
    assert target.hosts == (
        ("zk-0.zk", 2181),
        ("zk-1.zk", 2182),
        ("::1", 2183),
        ("10.0.0.9", 2181),
    )
    assert (target.host, target.port, target.user, target.path) == hosts_first(target)
    assert str(target).startswith("seats://***@zk-0.zk:2181,zk-1.zk:2182,[::1]:2183,10.0.0.9:2181/")
    assert parse(target.spelled()) == target
    member = parse("any(seats://a%2Cb, c:1)")
    assert isinstance(member, Group)
    assert isinstance(member.members[0], Target)
    assert member.members[0].hosts == (("a", 2181), ("b", 2181))
    for apart in ("any(seats://a, b)", "any(seats://a,dns://b)", "any(seats://a#timeout=1s, b)"):
        group = parse(apart)
        assert isinstance(group, Group)
        assert len(group.members) == 2


def hosts_first(target: Target) -> tuple[str, int, str, str]:
    return (*target.hosts[0], "user", "/path")


@pytest.mark.parametrize(
    ("texts", "names"),
    [
        (
            ["redis://h#key=a#timeout=5s", "any(redis://h#key=b#timeout=5s, redis://h#timeout=5s)"],
            ["redis://h:6379/#key=a", "redis://h:6379/#key=b", "redis://h:6379/"],
        ),
        (
            ["redis://h#key=a", "redis://h#key=b#name=cache", "redis://i#key=c"],
            ["redis://h:6379/", "cache", "redis://i:6379/"],
        ),
        (["a:1", "a:1", "a:2"], ["a:1", "a:1", "a:2"]),
        (
            ["http://h/#header=X-Key: secret-1", "http://h/#header=X-Key: secret-2#status=204"],
            ["http://h:80/#header=***", "http://h:80/#header=***#status=204"],
        ),
    ],
)
def test_names_of_targets_with_the_same_address(texts: list[str], names: list[str]) -> None:
    """If targets have the same address, their names also show the options in which they differ.

    Secrets are masked.
    """
    root = parse_all([(text, "") for text in texts])
    found = list(leaves(root))
    assert [leaf.name for leaf in found] == names
    # Two targets can be equal even if their names differ.
    assert all(parse(leaf.spelled()) == leaf for leaf in found)


@pytest.mark.usefixtures("several_hosts")
@pytest.mark.parametrize(
    ("member", "same"),
    [
        ("db:80", "DB:80"),
        ("db:80", "tcp://db:80#name=other#timeout=5s"),
        ("db", "Db"),
        ("[::1]:80", "[0:0::1]:80"),
        ("http://db", "HTTP://db:80/"),
        ("postgres://app@db", "postgresql://app@db:5432/"),
        ("redis://db#role=primary#key=a", "redis://db#key=a#role=primary"),
        ("redis://db:1", "redis://db:1/0"),
        ("redis://db/03/", "redis://db?db=3"),
        ("postgresql://app@db/a", "postgresql://app@db/b"),
        ("mysql://a@db/a#password-file=/a", "mysql://db/b#user=b#password-file=/b"),
        ("rediss://db/1", "rediss://db/2"),
        ("mongodb://app:secret@db/a", "mongodb://app:secret@db/b"),
        ("cassandra://db/a", "cassandra://db/b"),
        ("amqp://app:secret@db/a", "amqp://app:secret@db/b"),
        ("seats://a%2Cb", "seats://b%2Ca:2181"),
        ("any(a, b)", "any(b, A)#name=other"),
        ("file:///a", "file:///%61"),
    ],
)
def test_no_member_counts_twice(member: str, same: str) -> None:
    """In a group that counts its members, it is an error to repeat one, even in another
    spelling."""
    for text in (f"quorum({member}, c, {same})", f"not(atleast(2, {member}, {same}))"):
        (error,) = errors(text)
        assert "twice, so it would count twice" in error.problem
    for kind in ("any", "all"):
        parse(f"{kind}({member}, {same})")


@pytest.mark.parametrize(
    ("member", "other"),
    [
        ("db:80", "db:81"),
        ("db", "db."),
        ("http://db/a", "http://db/A"),
        ("http://db/", "http://db/?a"),
        ("redis://db#role=primary", "redis://db#role=replica"),
        ("postgresql://app@db/a", "postgresql://app@db:5433/a"),
        ("all(redis://a/1, redis://a/2)", "all(redis://b/1, redis://b/2)"),
        ("exec:///a#arg=1#arg=2", "exec:///a#arg=2#arg=1"),
        ("any(a, b)", "all(a, b)"),
    ],
)
def test_members_that_differ_count_separately(member: str, other: str) -> None:
    """Two targets that check different things may be members of the same group."""
    parse(f"quorum({member}, c, {other})")


@pytest.mark.usefixtures("several_hosts")
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("seats://a,,b", "the host is missing"),
        ("seats://a,", "the host is missing"),
        ("seats://a,b,a", "a host appears twice"),
        ("seats://a,b:2181,b", "a host appears twice"),
        ("seats://a,b,A", "a host appears twice"),
        ("seats://[::1],b,[0::1]", "a host appears twice"),
        ("seats://a,b:99999", "the port is not valid"),
        ("seats://a,[::1", "is not an IPv6 address"),
        ("tcp://a,b:1", "takes one host"),
        (
            "any(seats://a,b:2, tcp://c:1)",
            "inside the URL, write %2C",
        ),
        (
            "any(seats://a:1,b/x#timeout=5s)",
            "inside the URL, write %2C",
        ),
    ],
)
def test_errors_in_several_hosts(text: str, message: str) -> None:
    """The message says what is wrong with a host in the list.

    If the scheme accepts only one host, the message shows the right form.
    """
    with pytest.raises(UsageError) as caught:
        parse(text)
    assert message in str(caught.value)


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("not(file:///run/lock#absent)", "remove not() or #absent"),
        ("any(not(kube://shop/pod/db-0#absent), db)", "remove not() or #absent"),
        ("not(any(file:///run/lock#absent, db))", "put not() around each of the other members"),
    ],
)
def test_not_that_can_never_be_ready(text: str, advice: str) -> None:
    """If nothing can prove that a member is gone, `not(...)` is an error.

    The message shows the right text.
    """
    with pytest.raises(UsageError) as raised:
        parse(text)
    (error,) = raised.value.errors
    assert error.problem.startswith("not() can never be ready here")
    assert error.correction == advice


@pytest.mark.parametrize(
    ("place", "first", "second"),
    [
        ("amqp://u:p@h", "#exchange=a", "#exchange=b"),
        ("amqps://u:p@h", "#queue=a", "#exchange=a"),
        ("kafka://h", "#topic=a", "#topic=b"),
        ("mysql://u@h/shop", "#table=a", "#table=b"),
        ("postgresql://u@h/shop", "#table=a", "#query=SELECT 1"),
        ("postgresql://u@h%2Ci/shop", "#table=a", "#query=SELECT 1"),
        ("elasticsearch://h", "#index=a", "#index=b"),
        ("dns://h", "#expect=10.0.0.1", "#expect=10.0.0.2"),
    ],
)
def test_not_takes_one_object_for_each_target(place: str, first: str, second: str) -> None:
    """One missing object does not prove that the others are gone, so each needs its own target."""
    both = place + first + second
    for text in (f"not({both})", f"not(any(a:1, {both}))"):
        (error,) = errors(text)
        assert "names 2 objects" in error.problem
    parse(f"not(any({place}{first}, {place}{second}))")
    parse(f"not(any(a:1, not({both})))")


@pytest.mark.parametrize("text", ["not(not(redis://h))", "any(a:1, not( not(b:1)#name=b))"])
def test_double_negation(text: str) -> None:
    """`not(not(A))` is an error, because it only hides A behind confusing messages."""
    (error,) = errors(text)
    assert error.problem == "not(not(TARGET)) means the same as TARGET"


@pytest.mark.parametrize(
    "text", ["memcached://a:1#insecure=false", "mongodb://a:1/#verify-ca=false"]
)
def test_a_flag_that_is_off_does_not_turn_tls_on(text: str) -> None:
    """A chart may fill in such a flag whether or not the server has TLS."""
    assert str(parse(text)) == text


@pytest.mark.parametrize(
    ("start", "each", "joint"), [("", "amqp://h", ";"), ("postgres://", "h", ",")]
)
def test_an_address_cannot_become_a_huge_group(start: str, each: str, joint: str) -> None:
    """The limit on the size of a group also applies to the hosts of one address."""
    hosts = joint.join(f"{each}{number}" for number in range(1001))
    with pytest.raises(UsageError, match="too many hosts"):
        parse(start + hosts)

"""The grammar of targets. Each valid target can be read and written, and a message about a wrong one
contains no secrets."""

from __future__ import annotations

import string
from collections.abc import Callable

import pytest
from hypothesis import HealthCheck, assume, example, given, settings
from hypothesis import strategies as st

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.core.verdict import ready
from service_precheck.targets import schemes, values
from service_precheck.targets.grammar import Group, Node, leaves, lines, parse, parse_all
from service_precheck.targets.group_reader import can_be_gone, repeated
from service_precheck.targets.groups import GROUP_OPTIONS, GROUPS
from service_precheck.targets.target import (
    COMMON,
    NAME,
    ON_LOST,
    OPTIONAL,
    TIMEOUT,
    Option,
    Scheme,
    Target,
)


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
# An @ in the name of a parameter looks like the end of a password, so it is a mistake.
QUERIES = TAILS.filter(
    lambda tail: all("@" not in one.partition("=")[0] for one in tail.split("&"))
)
PATHS = st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"]), max_size=30)


def values_of(option: Option) -> st.SearchStrategy[object] | None:
    """Generate values for an option. Return None if the option's values have a grammar of their own."""
    known: dict[values.Kind, st.SearchStrategy[object]] = {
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
        return st.sampled_from(option.kind.shape.split("|")).map(option.kind.read)
    return None


@st.composite
def given_options(draw: st.DrawFn, table: tuple[Option, ...]) -> tuple[tuple[str, object], ...]:
    """Generate options from a table, with values. Only an option that may be repeated appears twice."""
    readable = [option for option in table if values_of(option) is not None]
    chosen = draw(st.lists(st.sampled_from(readable), max_size=4))
    options: list[tuple[str, object]] = []
    for option in chosen:
        if option.many or all(name != option.name for name, _ in options):
            strategy = values_of(option)
            assert strategy is not None
            options.append((option.name, draw(strategy)))
    assume(not {("optional", True), ("on-lost", "leave")} <= set(options))
    return tuple(options)


@st.composite
def targets(draw: st.DrawFn, common: tuple[Option, ...]) -> Target:
    """Generate targets of all built-in schemes. Besides the scheme's own options, they have those in `common`."""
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
        # The parser encodes or rejects an @ in the path of a driver's URL, because it may end a password.
        assume(scheme.name not in schemes.DRIVERS or "@" not in str(parts["path"]))
        # The parser replaces a driver's parameters with options.
        parts["query"] = "" if scheme.name in schemes.DRIVERS else draw(st.just("") | QUERIES)
        parts["user"] = draw(st.just("") | TEXTS)
        parts["password"] = draw(st.just("") | TEXTS)
    given = draw(given_options((*scheme.options, *common)))
    target = Target(scheme, given=given, **parts)  # type: ignore[arg-type]
    assume(not scheme.mistakes(target))
    return target


def fits_under_not(target: Target) -> bool:
    """Return False if the parser adds a flag to a target under `not`, or rejects its options."""
    objects = [name for name, _ in target.given if name in target.scheme.objects]
    return not target.scheme.not_implies and len(objects) < 2 and target.number("successes") == 1


def groups(members: st.SearchStrategy[Node], table: tuple[Option, ...]) -> st.SearchStrategy[Node]:
    """Generate groups with options from a table."""
    options = given_options(table)
    several = st.lists(members, min_size=1, max_size=4).map(tuple)

    def group(
        kind: str, nodes: tuple[Node, ...], share: float, given: tuple[tuple[str, object], ...]
    ) -> Group:
        count = len(nodes)
        need = {"all": count, "any": 1, "quorum": count // 2 + 1}.get(kind, 0)
        assume(kind in ("all", "any") or repeated(list(nodes)) is None)
        return Group(kind, need or 1 + int(share * count), nodes, given)

    plain = st.builds(group, st.sampled_from(GROUPS[:4]), several, st.floats(0, 0.99), options)
    gone = members.filter(lambda node: can_be_gone(node) and all(map(fits_under_not, leaves(node))))
    gone = gone.filter(lambda one: not (isinstance(one, Group) and one.kind == "not"))
    nots = st.builds(lambda member, given: Group("not", 1, (member,), given), gone, options)
    return plain | nots


# The options that a member of a group can have.
OF_MEMBERS = tuple(option for option in COMMON if option not in (OPTIONAL, ON_LOST))
MEMBERS: st.SearchStrategy[Node] = st.recursive(
    targets(OF_MEMBERS), lambda members: groups(members, (NAME, TIMEOUT)), max_leaves=6
)
NODES = targets(COMMON) | groups(MEMBERS, GROUP_OPTIONS)


def mistakes(text: str) -> tuple[Mistake, ...]:
    with pytest.raises(OperatorError) as raised:
        parse_all([(text, "argument 1")])
    return raised.value.mistakes


relaxed = settings(
    max_examples=60,
    suppress_health_check=list(HealthCheck),
    deadline=None,
)


@relaxed
@given(NODES)
def test_reading_is_the_inverse_of_writing(node: Node) -> None:
    """`spelled` returns a text from which `parse` makes the same target or group again."""
    assert parse(node.spelled()) == node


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
    """Any text is a valid target, or has mistakes with printable messages (fault 67)."""
    told: tuple[Mistake, ...] = ()
    try:
        node = parse_all([(start + text, "argument 1")])
    except OperatorError as error:
        told = error.mistakes
    else:
        assert parse_all([(member.spelled(), "") for member in node.members]) == node
        assert all(leaf.name.isprintable() for leaf in leaves(node))
    for mistake in told:
        assert mistake.place == "argument 1"
        assert mistake.wrong
        assert mistake.right
        assert str(mistake).isprintable()


def test_ten_mebibytes() -> None:
    """Even for 10 MiB of text, there are few messages, and they are short (fault 67)."""
    for text in (
        "a" * (10 << 20),
        "any(" + "a," * (5 << 20),
        "http://u:" + "s3cr3t" * (2 << 20) + "@h",
    ):
        (mistake,) = mistakes(text)
        assert "65536 are allowed" in mistake.wrong
        assert len(str(mistake)) < 300
        assert "s3cr3t" not in str(mistake)
    with pytest.raises(OperatorError) as raised:
        parse_all(lines("a\n" * (5 << 20), "file"))
    assert "more than 10000 targets" in str(raised.value)
    with pytest.raises(OperatorError) as raised:
        parse_all(lines("://\n" * (1 << 20), "file"))
    assert len(raised.value.mistakes) < 200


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
    ("text", "wrong", "right"),
    [
        ("", "the target is empty", "write a name, HOST:PORT or a URL"),
        ("a:0", "'0' is not a port", "1 to 65535"),
        ("a:65536", "'65536' is not a port", "1 to 65535"),
        ("a:000000080808080", "'000000080808080' is not a port", "1 to 65535"),
        ("a:", "the port is missing", "write a:PORT"),
        ("a:٣", "'٣' is not a port", "1 to 65535"),
        ("host:cache", "'cache' is not a port", "1 to 65535"),
        ("tcp:db", ":// is missing after tcp", "write tcp://db:PORT"),
        (
            "redis:cache-of-the-shop",
            ":// is missing after redis",
            "write redis://cache-of-the-shop",
        ),
        ("https:/db/x", ":// is missing after https", "write https://db/x"),
        ("HTTP//db", ":// is missing after http", "write http://db"),
        ("file:/etc/x", ":// is missing after file", "write file:///etc/x"),
        ("file:x", ":// is missing after file", "write file:///PATH/TO/x"),
        ("kube:job/migrate", ":// is missing after kube", "write kube://job/migrate"),
        (
            "exec:python manage.py --check",
            ":// is missing after exec",
            "write exec:///usr/local/bin/python#arg=manage.py#arg=--check",
        ),
        ("exec://[ -f /x ]", "the path is not absolute", "/%5B#arg=-f#arg=/x#arg=]"),
        ("exec://pg_isready", "the path is not absolute", "write exec:///usr/bin/pg_isready"),
        ("kafka:9092/x", "a path needs a scheme", "write http://kafka:9092/x"),
        ("db:80/healthz", "a path needs a scheme", "write http://db:80/healthz"),
        ("db/x#status=204", "a path needs a scheme", "write http://db/x#status=204"),
        ("//db/x", "a path needs a scheme", "write http://db/x"),
        ("/tmp/x", "a path needs a scheme", "write file:///tmp/x"),
        ("deploy/web", "this is written for kubectl", "write kube://deploy/web"),
        ("api.shop:80/x", "a path needs a scheme", "write http://api.shop:80/x"),
        ("api.shop/x", "a path needs a scheme", "write http://api.shop/x"),
        ("::1", "an IPv6 address needs brackets", "write '[::1]:PORT'"),
        ("mysql://::1", "an IPv6 address needs brackets", "write 'mysql://[::1]'"),
        ("[::1", "is not an IPv6 address", "[2001:db8::1]:80"),
        ("[db]:80", "is not an IPv6 address", "write db:80"),
        ("mysql://[::x]", "is not an IPv6 address", "mysql://[2001:db8::1]:3306"),
        ("[fe80::1%a b]:80", "is not an IPv6 address", "[2001:db8::1]:80"),
        ("a:80:90", "'a:80:90' has more than one colon", "write HOST:PORT"),
        ("10.0.0.1", "10.0.0.1 is an address, not a name", "write 10.0.0.1:PORT"),
        ("10.0.0.256:80", "10.0.0.256 is not an address", "0 to 255"),
        ("tcp://db", "the port is missing", "write tcp://db:PORT"),
        ("dns://db:53", "a name lookup takes no port", "write dns://db"),
        ("dns://db/x", "dns:// takes no path", "write dns://db"),
        ("bücher.example", "is not ASCII", "write xn--bcher-kva.example"),
        ("a+b:80", "a host name cannot contain '+'", "letters, digits, hyphens and dots"),
        (
            "a:80 b:80",
            "these are several targets",
            "write a:80 b:80, as several arguments or lines",
        ),
        (
            "any(a b)",
            "this is a command or several targets",
            "write one target per argument or line, or any(A, B)",
        ),
        ("any (a, b)", "there is no group 'any '", "write 'any(a, b)'"),
        ("'a:80'", "the target is in quotes", "write a:80"),
        ('"http://a/"', "the target is in quotes", "write http://a/"),
        ("mysql:db:3306", ":// is missing after mysql", "write mysql://db:3306"),
        ("redis:6379/1", "a path needs a scheme", "write redis://redis:6379/1"),
        ("../x", "a path needs a scheme", "write file:///PATH/TO/x"),
        (
            "${DB_HOST}:${DB_PORT}",
            "no shell has replaced the variable",
            "write '$(DB_HOST):$(DB_PORT)'",
        ),
        ("http://tcp(db:80)/x", "'tcp(db:80)' is not a host", "write http://db:80/x"),
        ("!a:80", "a target cannot start with '!'", "write 'not(a:80)'"),
        ("!http://a/", "a target cannot start with '!'", "write 'not(http://a/)'"),
        ("not a/x", "not needs parentheses", "write 'not(a/x)'"),
        (
            "http://a,http://b#status=204",
            "several targets",
            "write http://a#status=204 http://b#status=204 as separate arguments or lines",
        ),
        ("redis://a,redis://b", "these are several targets", "'any(redis://a, redis://b)'"),
        (
            "postgresql://u:pw@a/x,postgresql://u:pw@b/x",
            "these are several targets",
            "a line of its own",
        ),
        ("a:80,http://b", "these are several targets", "or 'any(a:80, http://b)' if one is enough"),
        ("http://a/x,http://b/x", "several targets", "write http://a/x http://b/x as separate"),
        ("http://a/x, http://b/x", "several targets", "write http://a/x http://b/x as separate"),
        ("http://a/x http://b/x", "several targets", "write http://a/x http://b/x as separate"),
        ("http://a/x#contains=y,http://b", "several targets", "write http://a/x#contains=y http"),
        ("unix:///a,unix:///b", "several targets", "write unix:///a unix:///b as separate"),
        ("tcp://a:1,tcp://b:1", "several targets", "write tcp://a:1 tcp://b:1 as separate"),
        ("http://a/x #status=204", "a space before a #", "write http://a/x#status=204"),
        ("a:80 #timeout=5s", "a space before a #", "write a:80#timeout=5s"),
        ("file:///x/*.crt", "'*' is not a wildcard", "name one file, or write %2A if it"),
        ("file:///x/a.{crt,key}", "'{' is not a wildcard", "name one file, or write %7B if it"),
        ("not(file:///x/*.lock)", "'*' is not a wildcard", "a pattern, see docs/schemes/exec.md"),
        ("file:///x/*#absent", "'*' is not a wildcard", "a pattern, see docs/schemes/exec.md"),
        ("file:///x/[0-9]#absent", "'[' is not a wildcard", "name one file, or write %5B if it"),
        ("unix:///x/*", "'*' is not a wildcard", "write the whole name, or %2A if it"),
        ("file:///x -timeout 3", "the path contains a space", "write %20 for it"),
        (
            "exec:///x -c 'a b'#name=x",
            "contains a space",
            "write 'exec:///x#arg=-c#arg=a b#name=x'",
        ),
        ("exec:///x -c 'a b", "contains a space", "write 'exec:///x#arg=-c#arg='\\''a#arg=b'"),
        ("etcd://a:1,etcd://b,etcd://c", "the scheme is repeated", "write etcd://a:1,b,c"),
        ("mysql://u:a/b@h/x", "/, ? or # that is not encoded", "%23, or use #password-file=PATH"),
        ("redis://:a/b@h", "/, ? or # that is not encoded", "%23, or use #password-file=PATH"),
        ("any(redis://:a)b@h, b)", ", or ) that is not encoded", "%29, or use #password-file=PATH"),
        (
            "any(redis://u:a,b@h, b)",
            ", or ) that is not encoded",
            "%29, or use #password-file=PATH",
        ),
        ("mysql://u:1#b@h/x", "/, ? or # that is not encoded", "%23, or use #password-file=PATH"),
        ("htp://x", "there is no scheme 'htp'", "write http://x"),
        ("psql://x", "there is no scheme 'psql'", "write postgresql://x"),
        ("clickhouse://db:9000", "no scheme 'clickhouse'", "write http://db:8123/ping"),
        ("smtp://mail:587", "there is no scheme 'smtp'", "write tcp://mail:587#expect=220"),
        ("nosuch://db:1/x", "there is no scheme 'nosuch'", "write db:1 to check only the port"),
        ("nosuch://db", "there is no scheme 'nosuch'", "use one of dns, tcp, "),
        ("busybox wget -q http://a:1/x", "this is a command or several", "see docs/arriving.md"),
        ("some(a, b)", "there is no group 'some'", "use one of all, any, quorum, atleast, not"),
        ("and(a, b)", "there is no group 'and'", "write 'all(a, b)'"),
        ("quorun(http://a, b)", "there is no group 'quorun'", "write 'quorum(http://a, b)'"),
        ("a..b", "the host name has an extra dot", "write a.b"),
        ("--timeout", "a host name cannot start with a hyphen", "--help"),
        ("a" * 64, "longer than 63 characters", "at most 63"),
        (".".join(["a" * 60] * 5), "the host name has 304 characters", "at most 253"),
        ("a_b:80#nmae=x", "tcp:// has no option #nmae", "write #name=TEXT"),
        ("exec:///bin/sh#arg=-c#arg=x${#a}", "has no option #a}", "or write %23 if the # is"),
        ("http://a#code=204", "http:// has no option #code", "write http://a#status=204"),
        ("https://a#cacert=/x", "https:// has no option #cacert", "write https://a#ca=/x"),
        ("https://a#skip-verify", "has no option #skip-verify", "write https://a#insecure"),
        ("a#timeout=5x", "'5x' is not a duration", "use a value like 500ms, 30s, 5m or 1h30m"),
        ("a#timeout=-5", "'-5' is not a duration", "use a value like 500ms, 30s, 5m or 1h30m"),
        ("a#timeout=0", "must be greater than zero", "use a value like 500ms, 30s, 5m or 1h30m"),
        ("a#min=0", "0 is out of range", "use a number from 1 to 1000000"),
        ("a#min", "the value is missing", "write #min=N"),
        ("a#min=1#min=2", "#min appears twice", "keep one of them"),
        ("a#type=MX", "'MX' is not a valid value", "use A, AAAA, CNAME, NS, SRV or TXT"),
        ("any()", "any() has no members", "write any(TARGET, ...)"),
        ("any(a", "any( is not closed", "write 'any(a)'"),
        ("any(a,", "any( is not closed", "write 'any(a)'"),
        ("any(http://a, all(b", "all( is not closed", "write 'any(http://a, all(b))'"),
        ("any(a,)", "a member of the group is missing", "remove the comma"),
        ("any(a, b))", "')' follows the end of the group", "write 'any(a, b)'"),
        ("any(a, b) c", "' c' follows the end of the group", "write 'any(a, b)'"),
        ("any(all(a) b)", "a comma is missing before 'b)'", "write 'any(all(a), b)'"),
        ("not(mysql://u@h#query=SELECT count(*) FROM t)", "a ) in a member ends", "write %29"),
        ("not(mysql://u@h#query=SELECT count(*))", "a ) in a member ends", "write %29"),
        ("all(not(mysql://u@h#query=SELECT f(1) > 0), b)", "a ) in a member ends", "write %29"),
        ("not(mysql://u@h#query=SELECT count(*%29) c", "' c' follows the end", "remove it"),
        (
            "any(a:1, b:1)#attempt-timeout=30s",
            "a group has no option",
            "#attempt-timeout after each",
        ),
        ("any(a:1, b:1)#interval=3s", "a group has no option", "#interval after each target"),
        ("any(a:1, b:1)#connect-timeout=3s", "a group has no option", "#attempt-timeout"),
        ("not(a, b)", "not() takes one member, not 2", "write 'not(any(a, b))'"),
        ("atleast(a, b)", "needs a number first", "write 'atleast(NUMBER, a, b)'"),
        ("atleast(3, a, b)", "3 is out of range for a group of 2", "1 to 2"),
        ("atleast(0, a)", "0 is out of range for a group of 1", "1 to 1"),
        ("quorum(a:1, b:1, b:1)", "quorum() contains b:1 twice", "replace one of the two"),
        ("any(a#optional, b)", "a member of a group cannot have #optional", "any(a, b)#optional"),
        (
            "all(any(a:1, b:1#on-lost=leave#name=x), c#on-lost=leave)#name=y",
            "a member of a group cannot have #on-lost",
            "write 'all(any(a:1, b:1#name=x), c)#name=y#on-lost=leave'",
        ),
        ("any(a#optional, b)#on-lost=stay", "cannot have #optional", "any(a, b)#on-lost=stay"),
        ("a#optional#on-lost=leave", "contradict each other", "remove #on-lost=leave if"),
        ("any(a, b)#on-lost=leave#optional", "contradict each other", "or else #optional"),
        ("any(any(" * 20 + "a", "more than 32 levels deep", "use fewer levels"),
        ("$(DB_HOST):5432", "variable DB_HOST is not set", "export it"),
        ("any(a, $(B))", "variable B is not set", "container's env"),
        ("a\0b", "'\\x00' is not a printable character", "remove it"),
        ("a\x1b[31m", "'\\x1b'", "write %1B"),
        ("cd /app\n./ready --wait\n./start", "has several lines", "docs/arriving.md"),
        ("a\u202eb", "'\\u202e'", "write %E2%80%AE"),
        ("a\udc80", "'\\udc80'", "remove it"),
        ("file://tmp/x", "the path is not absolute", "write file:///tmp/x"),
        ("file://config/ca.crt", "the path is not absolute", "write file:///PATH/TO/config/ca.crt"),
        ("file:///%00", "a NUL character", "remove %00"),
        ("file:///%zz", "two hexadecimal digits", "%25"),
        ("file:///%ff", "not UTF-8", "UTF-8"),
        ("http://h/a b", "the path contains a space", "write http://h/a%20b"),
        ("http://h/é", "not ASCII", "write http://h/%C3%A9"),
        ("user@db:5432", "a target without a scheme takes no user", "write db:5432"),
        ("http://", "the host is missing", "write http://HOST"),
        ("http://#status=204", "the host is missing", "write http://HOST#status=204"),
        ("mysql://app@:3306/shop#role=primary", "the host is missing", "add the server's name"),
        ("http://api:/up#status=204", "the port is missing", "write http://api:PORT/up#status=204"),
        ("mysql://app@db:/shop", "the port is missing", "add it after the host"),
        ("etcd://a:1,b:", "the port is missing", "write etcd://a:1,b:PORT"),
        ("http://api: 80/up", "a space before the port", "write http://api:80/up"),
        ("http://::1/up", "needs brackets", "write 'http://[::1]/up'"),
        ("tcp://", "the host is missing", "write tcp://HOST:PORT"),
        ("mysql:///run/mysqld.sock", "the host is missing", "write mysql://localhost#unix-socket="),
        ("#name=x", "the target before the # is missing", "write one"),
    ],
)
def test_each_mistake_has_a_correction(text: str, wrong: str, right: str) -> None:
    """Each message states what is wrong and what to write instead (fault 67)."""
    found = mistakes(text)
    assert any(wrong in mistake.wrong and right in mistake.right for mistake in found), [
        str(mistake) for mistake in found
    ]
    assert all(mistake.place == "argument 1" for mistake in found)


@pytest.mark.parametrize("login", ["postgres", "postgres:postgres", "app:sql"])
@pytest.mark.parametrize("scheme", ["postgres", "postgresql"])
def test_a_login_does_not_mask_the_scheme(scheme: str, login: str) -> None:
    """A mask in the scheme would damage the message, and give the login away."""
    (option,) = mistakes(f"{scheme}://{login}@postgres/shop#rol=primary")
    assert option.wrong == "postgresql:// has no option #rol"
    (port,) = mistakes(f"{scheme}://{login}@db:0/shop")
    assert port.given.replace("app:", "").replace("***:", "") == f"{scheme}://***@db:0/shop"


def test_all_mistakes_come_at_once() -> None:
    """The error lists all mistakes in all targets, each with its place."""
    with pytest.raises(OperatorError) as raised:
        parse_all([("a:0#foo=1", "argument 1"), ("ok", "argument 2"), ("any(b:x, c#min=y)", "f:7")])
    assert [mistake.place for mistake in raised.value.mistakes] == ["argument 1"] * 2 + ["f:7"] * 2
    assert str(raised.value).count("\n") == 3


def test_a_file_of_targets() -> None:
    """Each line of a file is a target. A # starts a comment at the beginning of a line, or after white
    space. An option after a space is not a comment, because the gate would silently check less."""
    text = "# all\na\n\n  b:80 # the cache\r\nhttp://c/#status=204 #x\n\t# no\nd#min=2\n #a=b\ne #min=2 # x=y\n"
    assert list(lines(text, "t")) == [
        ("a", "t:2"),
        ("b:80", "t:4"),
        ("http://c/#status=204", "t:5"),
        ("d#min=2", "t:7"),
        ("e #min=2", "t:9"),
    ]


@pytest.mark.parametrize("password", ["Wrong #Secret9", "1Wrong # Secret9", "Wrong horse #Secret9"])
def test_a_comment_does_not_cut_a_password(password: str) -> None:
    """A password with a space and a # is a mistake, and the message shows no part of it."""
    with pytest.raises(OperatorError) as raised:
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
    "jdbc:oracle:thin:u/{}@host:1521/db",
)
SEPARATORS = st.sampled_from(":/?#@&=,()%[] $.-é\0")
MUTATIONS = st.lists(st.tuples(st.floats(0, 0.999), SEPARATORS), max_size=3)


def shown_of(text: str) -> list[str]:
    """Return everything that the output shows about a wrong target. Return nothing for a valid one."""
    try:
        parse(text)
    except OperatorError as error:
        return [str(error), *(repr(mistake) for mistake in error.mistakes)]
    return []


@pytest.mark.parametrize(
    "place", [place for place in PLACES if place[:4] in ("http", "tcp:", "any(", "all(")]
)
def test_a_target_shows_no_secret_of_its_own(place: str) -> None:
    """The name and the address of a valid target do not contain its secret (fault 68)."""
    if "password=" in place or "token={}#name" in place:
        assert shown_of(place.format(CANARY))
        return
    node = parse(place.format(CANARY))
    for shown in (node.name, str(node), *(leaf.address() for leaf in leaves(node))):
        assert CANARY not in shown


@pytest.mark.parametrize("place", PLACES)
def test_no_secret_is_shown(place: str) -> None:
    """Messages about a wrong target never contain its secret, wherever the secret is (fault 68)."""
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


@settings(relaxed, max_examples=400)
@given(st.sampled_from(PLACES), MUTATIONS, st.sampled_from([CANARY, CHOPPED]))
@example("http://{}@host/", [(0.0, "/"), (0.625, "?"), (0.625, ":")], CANARY)
@example("host=host user=u password='{}' dbname=db", [(0.0, "?"), (0.6875, "&")], CANARY)
@example("host=host user=u password='{}' dbname=db", [(0.0, "@")], CHOPPED)
@example("http://host/p?a=1&token={}&b=2", [(0.8, "#")], CHOPPED)
def test_no_mutation_shows_a_secret(
    place: str, mutations: list[tuple[float, str]], canary: str
) -> None:
    """The secret stays masked even if separators in wrong places change the target's structure (fault
    68)."""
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
    """A password is masked even if all its words are short (fault 68)."""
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
        *("seats", "hosts", lambda *_: ready("the seat is free")),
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
    """If targets have the same address, their names also show the options in which they differ. Secrets
    are masked."""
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
    """In a group that counts its members, it is a mistake to repeat one, even in another spelling."""
    for text in (f"quorum({member}, c, {same})", f"not(atleast(2, {member}, {same}))"):
        (mistake,) = mistakes(text)
        assert "twice, so it would count twice" in mistake.wrong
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
    ("text", "wrong"),
    [
        ("seats://a,,b", "the host is missing"),
        ("seats://a,", "the host is missing"),
        ("seats://a,b,a", "a host appears twice"),
        ("seats://a,b:2181,b", "a host appears twice"),
        ("seats://a,b,A", "a host appears twice"),
        ("seats://[::1],b,[0::1]", "a host appears twice"),
        ("seats://a,b:99999", "'99999' is not a port"),
        ("seats://a,[::1", "is not an IPv6 address"),
        ("tcp://a,b:1", "write 'any(tcp://a:1, tcp://b:1)'"),
        (
            "any(seats://a,b:2, tcp://c:1)",
            "can be a member of the group, or another host of the member before it",
        ),
        (
            "any(seats://a:1,b/x#timeout=5s)",
            "can be a member of the group, or another host of the member before it",
        ),
    ],
)
def test_mistakes_in_several_hosts(text: str, wrong: str) -> None:
    """The message says what is wrong with a host in the list. If the scheme accepts only one host, the
    message shows the right form."""
    with pytest.raises(OperatorError) as caught:
        parse(text)
    assert wrong in str(caught.value)


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("not(file:///run/lock#absent)", "write file:///run/lock"),
        ("any(not(kube://shop/pod/db-0#absent), db)", "write kube://shop/pod/db-0#exists"),
        ("not(any(file:///run/lock#absent, db))", "write not() for each of the others"),
    ],
)
def test_not_that_can_never_be_ready(text: str, right: str) -> None:
    """If nothing can prove that a member is gone, `not(...)` is a mistake. The message shows the right text."""
    with pytest.raises(OperatorError) as raised:
        parse(text)
    (mistake,) = raised.value.mistakes
    assert mistake.wrong.startswith("not() can never be ready here")
    assert mistake.right == right


@pytest.mark.parametrize(
    ("place", "first", "second"),
    [
        ("amqp://u:p@h", "#exchange=a", "#exchange=b"),
        ("amqps://u:p@h", "#queue=a", "#exchange=a"),
        ("kafka://h", "#topic=a", "#topic=b"),
        ("mysql://u@h/shop", "#table=a", "#table=b"),
        ("elasticsearch://h", "#index=a", "#index=b"),
        ("dns://h", "#expect=10.0.0.1", "#expect=10.0.0.2"),
    ],
)
def test_not_takes_one_object_for_each_target(place: str, first: str, second: str) -> None:
    """One missing object does not prove that the others are gone, so each needs its own target."""
    both = place + first + second
    for text in (f"not({both})", f"not(any(a:1, {both}))"):
        (mistake,) = mistakes(text)
        assert "names 2 objects" in mistake.wrong
    parse(f"not(any({place}{first}, {place}{second}))")
    parse(f"not(any(a:1, not({both})))")


@pytest.mark.parametrize("text", ["not(not(redis://h))", "any(a:1, not( not(b:1)#name=b))"])
def test_double_negation(text: str) -> None:
    """`not(not(A))` is a mistake, because it only hides A behind confusing messages."""
    (mistake,) = mistakes(text)
    assert mistake.wrong == "not(not(TARGET)) means the same as TARGET"

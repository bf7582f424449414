"""Read targets: `scheme://user@host:port/path?query#option=value`, alone or in groups.

Only a word before `://` is a scheme. Each `#` starts an option, because no protocol sends that part of a
URL. The parser continues after a mistake, so that the operator sees all mistakes at once. The module
`mistakes` explains them, and is loaded only if there are any. Parsing does not use the network. It reads
no files, except the one with the pod's own namespace for `kube://pod#all`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from service_precheck.core.errors import Masked, Mistake, OperatorError, origin
from service_precheck.core.secrets import Secrets
from service_precheck.net.addresses import is_address, is_name, one_spelling, read_port
from service_precheck.system.environment import secret_problem

from . import schemes
from .groups import (
    ECHO_ADDS_LINE_BREAK,
    GROUP_OPTIONS,
    LONGEST,
    MOST_MISTAKES,
    Findings,
    Group,
    Node,
    leaves,
)
from .masking import Finding
from .mistakes import Explainer
from .option_mistakes import OptionExplainer
from .target import (
    COMMON,
    IN_PATH,
    ON_LOST,
    OPTIONAL,
    Option,
    Scheme,
    Target,
    cut_password,
    is_usual_name,
    password_start,
    quoted,
    swallows_target,
)
from .values import VARIABLE, Wrong

__all__ = [
    "GROUP_OPTIONS",
    "TARGETS_VARIABLE",
    "Group",
    "Node",
    "leaves",
    "lines",
    "parse",
    "parse_all",
]

MOST_TARGETS = 10_000
# The environment variable with targets, one on each line.
TARGETS_VARIABLE = "PRECHECK_TARGETS"
_ZONE_MARKS = {ord(mark): "x" for mark in "-_."}


def parse(text: str) -> Node:
    """Return the tree of one target or group. Raises OperatorError with all mistakes in it."""
    return parse_all([(text, "")], probed=False).members[0]


def parse_all(
    texts: Iterable[tuple[str, str]],
    environment: Mapping[str, str] | None = None,
    *,
    probed: bool = True,
) -> Group:
    """Return `all(...)` of the targets in `texts`. Raises OperatorError with all mistakes in them.

    Each text comes with its place, such as "argument 2". The values of the variables in a text, as in
    `$(DB_HOST):5432`, come from `environment`. If the targets will be `probed`, it is a mistake to name a variable for
    a password that is not set there.
    """
    members: list[Node] = []
    mistakes: list[Mistake] = []
    environment = environment or {}
    read: list[tuple[str, str]] = []
    for given, place in texts:
        read.append((given, place))
        findings = Findings(environment if probed else None)
        text = given.strip()
        secrets: set[str] = set()
        if "#query=" in text and "%" in text and len(text) <= LONGEST:
            from .patterns import reject_bare_percent

            reject_bare_percent(text, findings)
        if "$(" in text and len(text) <= LONGEST:
            from .variables import replaced, secret_values

            text = replaced(text, environment, findings)
            if not findings.found:
                secrets = secret_values(given.strip(), environment, findings, _shown)
        node = None if findings.found else _read(text, findings)
        if not findings.found and given.endswith("\n") and "#" not in given and "(" not in given:
            # Kubernetes or a shell may have put a variable here, which the application gets untrimmed.
            right = f"remove it, or write >- in YAML; {ECHO_ADDS_LINE_BREAK}"
            findings.add(text, "the target ends with a line break", right)
        if findings.found:
            mistakes += [mistake.at(place) for mistake in _explained(given, text, findings)]
        elif node is not None:
            members.append(node)
            for leaf in leaves(node) if secrets else ():
                leaf.add_secrets(secrets)
        if len(members) > MOST_TARGETS or len(mistakes) > MOST_MISTAKES:
            break
    if len(members) > MOST_TARGETS:
        wrong = f"there are more than {MOST_TARGETS} targets"
        mistakes.append(Mistake("", wrong, "split them between several gates"))
    if mistakes:
        from .mistakes import join_groups

        raise OperatorError(join_groups(read, mistakes))
    if len(members) != 1 or isinstance(members[0], Group):
        _tell_apart(members)
        _note_split_hosts(members, read)
    return Group("all", len(members), tuple(members))


def _read(text: str, findings: Findings, *, translated: bool = False) -> Node | None:
    """Return the tree of a text, or None after adding its mistakes. `translated` is True for a driver's URL."""
    if not text or len(text) > LONGEST or not text.isprintable():
        from .mistakes import explain_text

        explain_text(text, LONGEST, findings)
        return None
    if "(" not in text:
        return _target(text, findings, translated=translated)
    from .group_reader import GroupReader

    return GroupReader(
        text,
        findings,
        lambda member: _target(member, findings, translated=translated),
        lambda options, group, negated: _options(
            options, GROUP_OPTIONS, group, findings, negated=negated
        ),
    ).read()


def _shown(text: str) -> str:
    """Return the target in a text with its secrets masked, or else the mistakes in it."""
    findings = Findings()
    node = _read(text, findings)
    if not findings.found:
        return str(node)
    return str([(one.given, one.wrong, one.right) for one in _explained(text, text, findings)])


def _explained(given: str, text: str, findings: Findings) -> Iterator[Mistake]:
    """Return the mistakes in a text, without the secrets in it. `given` still contains the names of variables."""
    from .masking import without_secrets

    def again(text: str) -> list[Finding]:
        others = Findings(findings.environment)
        _read(text, others)
        return others.found

    return without_secrets(text if len(text) <= LONGEST else "", findings.found, again)


def _tell_apart(members: list[Node]) -> None:
    """If several targets have the same address, show in their names the options in which they differ."""
    by_address: dict[str, list[Target]] = {}
    for member in members:
        for leaf in leaves(member):
            if not leaf.text("name"):
                by_address.setdefault(leaf.address(), []).append(leaf)
    for same in by_address.values():
        if len(same) > 1:
            first, *others = same
            common = [pair for pair in first.given if all(pair in one.given for one in others)]
            for leaf in same:
                leaf.set_apart(common)


def _note_split_hosts(members: list[Node], texts: list[tuple[str, str]]) -> None:
    """Add a note if an argument may be a host of the target before it. In `[etcd://a,b]`, YAML splits them."""
    for first, second, (_, place) in zip(members, members[1:], texts[1:], strict=False):
        if (
            place.startswith("argument")
            and isinstance(first, Target)
            and isinstance(second, Target)
            and second.bare
            and first.scheme.form == "hosts"
            and len(first.hosts) == 1
            and not first.given
        ):
            together = f"{first.where()},{second.where()}"
            first.add_note(
                f"if {second.where()} is another host of this target, write both in quotes: "
                f"'{first.scheme.name}://{together}'"
            )


def lines(text: str, source: str) -> Iterator[tuple[str, str]]:
    """Yield the target on each line of a file or variable, with its place, such as `targets:3`.

    A `#` at the start of a line or after white space starts a comment. But `#status=200` after a target is an option
    with a space before it. It stays in the text, where it is a mistake. So does a `#` in a password, because
    messages can mask only a whole login.
    """
    for number, line in enumerate(text.replace("\r\n", "\n").replace("\r", "\n").split("\n"), 1):
        end = 0
        while (end := line.find("#", end)) >= 0:
            before = line[:end]
            if not before.strip() or (
                before[-1].isspace() and _is_comment(before, line[end + 1 :])
            ):
                line = line[:end]
                break
            end += 1
        if line.strip():
            yield line.strip(), f"{source}:{number}"


def _is_comment(before: str, after: str) -> bool:
    """Return True if a `#` between these texts starts neither an option nor the rest of a password."""
    return not _is_option(after) and not ("@" in after and _ends_in_password(before))


def _ends_in_password(text: str) -> bool:
    """Return True if a text ends with `://NAME:TEXT`, and TEXT cannot be a port."""
    _, slashes, rest = text.rpartition("://")
    name, colon, rest = rest.partition(":")
    if not (slashes and colon) or "@" in rest or any(mark in name for mark in "/?#[@,);$"):
        return False
    after_port = rest.lstrip("0123456789")
    has_port = after_port != rest and after_port.strip()[:1] in "/?#,);"
    return not has_port and not rest.startswith("$(")


def _is_option(text: str) -> bool:
    name, equals, _ = text.partition("=")
    return bool(equals) and name.replace("-", "").isalpha()


def _target(text: str, findings: Findings, *, translated: bool) -> Node | None:
    """Return the target that `text` describes, or None after adding the mistakes in it to `findings`.

    The URL of a driver may become a group. It is `translated` first, and then read as a target.
    """
    before = len(findings.found)
    findings.unread.clear()
    front, *options = text.split("#")
    name, separator, rest = front.partition("://")
    bare = not separator
    if "," in name and _explainer(text, findings).redis_password():
        return None
    for_shell = "$" in front and _has_shell_variable(front)
    if not (translated or bare or for_shell) and _has_ambiguous_login(text, rest, findings):
        return None
    if not translated and _is_for_driver(name, rest, bare=bare):
        if for_shell:
            _explainer(text, findings).shell_variable()
            return None
        from . import drivers

        if native := drivers.translated(text, findings):
            node = _read(native, findings, translated=True)
            drivers.refer_to(text, findings, before)
            return node if len(findings.found) == before else None
        if len(findings.found) == before:
            from .connection_strings import explain

            explain(text, findings)
        if len(findings.found) > before:
            return None
    if bare:
        # Check a connection if there is a port, else look up the name. For an address without a port, such as
        # `[::1]` or `::1`, either way leads to a message that explains the mistake.
        name, rest = "tcp" if ":" in front.rpartition("]")[2] else "dns", front
    if not front or (bare and not _PATH_MARKS.isdisjoint(front.removesuffix("/"))):
        _explainer(text, findings).bare()
        return None
    if for_shell:
        _explainer(text, findings).shell_variable()
        return None
    try:
        scheme = schemes.load(name.lower()) if name.isascii() and name else None
    except schemes.Unusable as error:
        wrong = f"the package that adds {name}:// does not load: {error}"
        missing = isinstance(error.__cause__, ImportError)
        right = "install it with its dependencies" if missing else "report this to its authors"
        findings.add(text, wrong, right)
        return None
    if scheme is None:
        _explainer(text, findings).scheme(name)
        return None
    findings.schemes[scheme.name] = scheme
    if " #" in text:
        _explainer(text, findings).space_before_option()
        return None
    if text.count("://") > 1 and (
        _precedes_url(rest, ",;| ") or any(_precedes_url(option, ",") for option in options)
    ):
        _explainer(text, findings, scheme, bare=bare).several_urls()
        return None
    try:
        target = _target_of(scheme, text, rest, options, findings, bare=bare)
    except Exception as error:
        if scheme.name in schemes.BUILT_IN:
            raise
        package = schemes.package_of(name.lower())
        wrong = f"the package {package}, which adds {name}://, has a defect: {origin(error)}"
        findings.add(text, wrong, "report it to the authors of the package")
        return None
    if target is not None and findings.environment is not None:
        _check_variables(target, findings.environment, findings)
        if scheme.name == "postgresql" and any(
            map(findings.environment.get, ("PGPORT", "PGSSLMODE"))
        ):
            from .libpq import note_variables

            note_variables(target, rest, findings.environment)
        # Tools that probe nothing may read masked targets, for example in a log.
        if target.password == "***":  # noqa: S105
            right = (
                "write the real password (in SQLAlchemy, url.render_as_string(hide_password=False))"
            )
            findings.add(text, "the password is only a mask of three asterisks", right)
    return None if len(findings.found) > before else target


def _has_ambiguous_login(text: str, rest: str, findings: Findings) -> bool:
    """Return True after adding a mistake about an `@` that may end the login. `rest` follows the scheme."""
    authority = rest.partition("/")[0].partition("?")[0]
    is_plain = text.count("@") <= ("@" in authority) and "+" not in authority.rpartition("@")[0]
    if is_plain or _precedes_url(rest, ",;| "):
        return False
    from .logins import reject_ambiguous

    return reject_ambiguous(text, authority, findings)


def _precedes_url(text: str, marks: str) -> bool:
    """Return True if a URL follows one of the `marks`, as in `/health,http://b/health`."""
    before, separator, _ = text.partition("://")
    start = max(map(before.rfind, marks))
    return bool(separator) and start >= 0 and before[start + 1 :].isalnum()


def _has_shell_variable(front: str) -> bool:
    """Return True if a part of a URL is a variable such as `$DB_PASSWORD` or `${DB_HOST}`, or `$(cat FILE)`."""
    if ":$(cat " in front or "=$(cat " in front:
        return True
    for mark in "/:@,?&=":
        front = front.replace(mark, " ")
    return any(
        part.startswith("${") or (part[0] == "$" and part[1:].replace("_", "").isupper())
        for part in front.split()
    )


def _is_for_driver(name: str, rest: str, *, bare: bool) -> bool:
    """Return True if a driver may read `NAME://REST` in its own way."""
    if bare:
        # Examples: `jdbc:postgresql:shop`, `app@tcp(db:3306)/shop`, `host=db dbname=shop`, `mysql:host=db`.
        first, equals, _ = name.partition("=")
        if equals and first.replace(":", "").replace(" ", "").isidentifier():
            return True
        return name.startswith("jdbc:") or ("(" in name and " " not in name.partition("(")[0])
    if ":" in name or "+" in name:
        return True
    if _precedes_url(rest, ",;| "):
        # Several URLs are a mistake, which the parser explains.
        return False
    name = name.lower()
    if name in schemes.OF_KOMBU:
        return "://" not in rest
    has_driver = schemes.ALIASES.get(name, name) in schemes.DRIVERS
    return has_driver and any(mark in rest for mark in "?,(")


def _target_of(
    scheme: Scheme, text: str, rest: str, options: list[str], findings: Findings, *, bare: bool
) -> Target | None:
    """Return the target that `rest` and `options` describe. Code of the scheme's package runs here."""
    before = len(findings.found)
    parts = _Reader(text, scheme, bare, findings).read(rest)
    if len(findings.found) == before and password_start(str(parts.get("path", ""))):
        right = "use #password-file=PATH" if scheme.option("password-file") else "remove it"
        wrong = "the path contains a password, which the output would show"
        findings.add(text, wrong, f"{right}; only a ? starts the parameters of a URL")
    readable = len(findings.found) == before
    with Secrets() as secrets:
        given = _options(options, (*scheme.options, *COMMON), text, findings, scheme)
    if not readable:
        return None
    notes, findings.notes = findings.notes, []
    target = Target(scheme, given=given, bare=bare, secrets=secrets.values, notes=notes, **parts)  # type: ignore[arg-type]
    for problem in scheme.mistakes(target):
        # The scheme's check cannot judge an option whose value could not be read.
        if not any(f"#{option}" in problem for option in findings.unread):
            _explainer(text, findings, scheme).check(problem)
    return target


# A target without a scheme has neither a path nor a query.
_PATH_MARKS = frozenset("/?")
# A shell looks for files with these characters, and ends a path at a space. Paths must encode them.
_WILDCARDS = frozenset(IN_PATH.decode())


def _explainer(
    text: str, findings: Findings, scheme: Scheme | None = None, *, bare: bool = False
) -> Explainer:
    from .mistakes import Explainer

    return Explainer(text, findings, scheme, bare=bare)


def _option_explainer(text: str, findings: Findings, scheme: Scheme | None) -> OptionExplainer:
    from .option_mistakes import OptionExplainer

    return OptionExplainer(text, findings, scheme, bare=False)


class _Reader:
    """Reads the part of a target between its scheme and its options."""

    __slots__ = ("_bare", "_findings", "_scheme", "_text")

    def __init__(self, text: str, scheme: Scheme, bare: bool, findings: Findings) -> None:
        self._text = text
        self._scheme = scheme
        self._bare = bare
        self._findings = findings

    def _explain(self) -> Explainer:
        return _explainer(self._text, self._findings, self._scheme, bare=self._bare)

    def read(self, rest: str) -> dict[str, object]:
        """Return the fields of a Target, except those that could not be read."""
        form = self._scheme.form
        if form in ("path", "object"):
            if form == "path" and not rest.startswith("/"):
                self._explain().relative_path(rest)
            elif form == "path" and not _WILDCARDS.isdisjoint(rest):
                self._explain().wildcard(rest)
            return {"path": _decoded(rest, self._text, self._findings)}
        end = min((i for i in (rest.find("/"), rest.find("?")) if i >= 0), default=len(rest))
        authority, tail = rest[:end], rest[end:]
        userinfo, at, where = authority.rpartition("@")
        is_url = form in ("url", "hosts")
        if not is_url and (at or tail not in ("", "/")):
            self._explain().not_a_url(where, tail)
        if "," in where and "(" not in where and form != "hosts":
            self._explain().several_hosts(where)
            return {}
        first, *others = where.split(",") if form == "hosts" else [where]
        host, port = self._host_and_port(first)
        more = tuple(self._host_and_port(other) for other in others)
        if more:
            places = [(one_spelling(one), at) for one, at in ((host, port), *more)]
            if len(set(places)) < len(places):
                self._findings.add(self._text, "a host appears twice", "name each host once")
        if not is_url:
            return {"host": host, "port": port}
        if " " in tail or not tail.isascii():
            self._explain().path(tail)
        path, _, query = tail.partition("?")
        user, _, password = userinfo.partition(":")
        if wrong := cut_password(authority, query):
            self._findings.add(self._text, wrong, "")
        return {
            "host": host,
            "port": port,
            "more": more,
            "path": path or "/",
            "query": query,
            "user": _decoded(user, self._text, self._findings),
            "password": _decoded(password, self._text, self._findings),
        }

    def _host_and_port(self, where: str) -> tuple[str, int | None]:
        """Return the host and its port. The default port is that of the scheme.

        The port is None if the scheme uses no ports, or if there is a mistake.
        """
        form, usual = self._scheme.form, self._scheme.port
        if where.startswith("["):
            host, bracket, after = where[1:].partition("]")
            host = host.replace("%25", "%")
            zone = host.partition("%")[2].translate(_ZONE_MARKS)
            known = is_address(host) and ":" in host and (zone.isalnum() or "%" not in host)
            if not bracket or not known or (after and after[0] != ":"):
                self._explain().brackets(where)
                return host, None
            colon, text = after[:1], after[1:]
        else:
            host, colon, text = where.partition(":")
            if (":" in text or not _is_host(host)) and self._explain().host(where):
                return host, None
        if form == "name":
            if colon or is_address(host) or (self._bare and host.isdecimal()):
                self._explain().lookup(host)
            return host, None
        port = read_port(text) if colon else usual
        if port is None:
            self._explain().port(host, text)
        return host, port


def _is_host(text: str) -> bool:
    """Return True for an address, and for a name that DNS can look up."""
    if not is_name(text) or text[0] == "-":
        return False
    # Several numbers with dots between them are an address, perhaps with a typing error.
    number = text.removesuffix(".").isdecimal()
    return number or not text.replace(".", "").isdecimal() or is_address(text)


def _decoded(text: str, given: str, findings: Findings) -> str:
    """Return `text` without its percent-encoding. Mistakes are reported for `given`, the whole text of the target."""
    if "%" not in text:
        return text
    first, *rest = text.encode().split(b"%")
    raw = bytearray(first)
    for part in rest:
        try:
            raw += bytes.fromhex(part[:2].decode("ascii").ljust(2, "-")) + part[2:]
        except ValueError:
            wrong = "a % is not followed by two hexadecimal digits"
            findings.add(given, wrong, "encode a percent sign as %25")
            return ""
    try:
        plain = raw.decode()
    except UnicodeDecodeError:
        findings.add(given, "the percent-encoded text is not UTF-8", "encode it as UTF-8")
        return ""
    if "\0" in plain:
        findings.add(given, "the text contains a NUL character", "remove %00")
    return plain


def _options(
    texts: list[str],
    table: tuple[Option, ...],
    whole: str,
    findings: Findings,
    scheme: Scheme | None = None,
    *,
    negated: bool = False,
) -> tuple[tuple[str, object], ...]:
    """Return the options in `texts` with their values.

    `whole` is the text of the target or group that has these options. A group has no `scheme`.
    `negated` is True if a target in the group must be gone.
    """
    given: list[tuple[str, object]] = []
    rows = {option.name: option for option in table}
    for previous, text in zip(("", *texts), texts, strict=False):
        name = text.partition("=")[0]
        if name not in rows or not swallows_target(text, previous):
            continue
        wrong = f"the value of #{name} contains a space, and perhaps another target after it"
        right = (
            "write one target per line (in YAML, use | instead of >) or per argument. "
            "If the space belongs to the value, write it as %20"
        )
        findings.add(f"#{name}", Masked(wrong), Masked(right))
        # The remaining options may belong to the other target.
        findings.unread.update(rows)
        return ()
    for text in texts:
        name, equals, encoded = text.partition("=")
        option = rows.get(name)
        if option is None:
            _option_explainer(whole, findings, scheme).option(text, table, negated=negated)
            continue
        if not option.many and any(known == name for known, _ in given):
            right = "keep one of them"
            if scheme is not None and option not in COMMON:
                right += ", or write two targets to check both"
            findings.add(f"#{name}", f"#{name} appears twice", right)
            continue
        before = len(findings.found)
        value = _decoded(encoded, f"#{name}={'***' if option.secret else encoded}", findings)
        if len(findings.found) == before:
            try:
                if not equals and option.kind.shape != "true|false":
                    raise Wrong("the value is missing")
                given += [(name, one) for one in option.read(value)]
                continue
            except Wrong as error:
                _option_explainer(whole, findings, scheme).value(option, text, str(error))
        findings.unread.add(name)
    if (OPTIONAL.name, True) in given and (ON_LOST.name, "leave") in given:
        wrong = "#optional and #on-lost=leave contradict each other"
        right = (
            "remove #on-lost=leave if the application works without this target, or else #optional"
        )
        findings.add("#on-lost=leave", wrong, right)
    return tuple(given)


def _check_variables(target: Target, environment: Mapping[str, str], findings: Findings) -> None:
    for name, value in target.given:
        option = target.scheme.option(name)
        if option is not None and option.kind is VARIABLE:
            variable = str(value)
            if why := secret_problem(environment.get(variable, "")):
                is_unset = variable not in environment
                if not is_usual_name(variable):
                    wrong, right = f"this variable {why}", f"write #{name}=NAME"
                    findings.add(f"#{name}=***", wrong, right, is_unset=is_unset)
                    continue
                wrong = f"the environment variable {variable} {why}"
                right = "set it before service-precheck starts"
                if name == "password-env" and is_unset:
                    right += ", or remove the option if the login needs no password"
                elif name == "password-env" and not environment[variable]:
                    right += f"; to allow an empty password, write USER:$({variable})@HOST instead"
                findings.add(f"#{name}={quoted(variable)}", wrong, right, is_unset=is_unset)

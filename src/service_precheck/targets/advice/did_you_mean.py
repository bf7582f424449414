"""Guess what somebody meant by a text that the parser has rejected.

Nothing here decides whether a text is valid. Messages repeat only words that resemble our own.
"""

import re
from collections.abc import Iterable, Mapping

from service_precheck.catalogue.lookup import same_protocol
from service_precheck.catalogue.services import SERVICES
from service_precheck.connections import dialects
from service_precheck.connections.kinds import (
    ALIASES,
    SEVERAL_URLS,
    Format,
    canonical,
    kind_of,
    precedes_url,
)
from service_precheck.core.errors import ErrorKind, InvalidInput, closest
from service_precheck.system import extras
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON, ON_TIMEOUT
from service_precheck.targets.groups import AUTO, GroupKind
from service_precheck.targets.masking import mask
from service_precheck.targets.option import AnyOption
from service_precheck.targets.options.security import UNIX_SOCKET
from service_precheck.targets.syntax.template import OptionTemplate
from service_precheck.targets.target import Form, Scheme
from service_precheck.targets.values import FLAG

from . import foreign_schemes

_FORMS = {
    Form.NAME: "NAME",
    Form.HOST_PORT: "HOST:PORT",
    Form.URL: "HOST:PORT/PATH",
    Form.HOSTS: "HOST:PORT,HOST:PORT",
    Form.PATH: "/PATH",
    Form.OBJECT: "KIND/NAME",
}
_KINDS = "deploy|deployment|job|pod|svc|service|sts|statefulset|ds|daemonset|secret|configmap"
# Texts that do not start like a target: a pattern for the start, the message and the advice.
_HABITS = (
    ("$", "the target before the # is missing", "write one, or remove the options"),
    ("['\"]", "the target is in quotes", "remove them"),
    ("!|not ", "a negation needs parentheses", "write not(TARGET)"),
    (
        r"([A-Z_\d]+|ConnectionStrings__\w+)=",
        "the target starts with NAME=, like a variable assignment",
        "remove the name and the =",
    ),
    (r".*\{\{", "Helm has not replaced the text in {{ }}", "use tpl for text in values.yaml"),
    (r"[a-zA-Z]+ ?\(", "there is no such group", f"use one of {', '.join(GroupKind)}"),
    (
        "jdbc:(h2|sqlite|hsqldb|derby):",
        "this is an embedded database, so there is no server to wait for",
        "remove it",
    ),
    (
        r"[\w :]+=[^;]*;|(?i:server|host|data source)=",
        "this connection string does not show which kind of server it is for",
        "for .NET, write dotnet:PROTOCOL:STRING with postgresql, mysql, sqlserver or redis",
    ),
    (r"[\w.-]+:? \d+$", "there is a space before the port", "write HOST:PORT"),
    (r"[^/]*:\d+/udp$", "this port is for UDP", foreign_schemes.SPECIAL["udp"]),
    (r"[^/]*:\d+/sctp$", "this port is for SCTP", foreign_schemes.SPECIAL["sctp"]),
    (
        r"(?!exec:).* |[^/]*[,;|](?!.*:2181/)",
        "this is not a single target",
        SEVERAL_URLS.correction,
    ),
)
# The scheme for a text with a path or credentials. The first match at its start applies.
_LIKELY_SCHEMES = {
    r"/.*\.sock$": "unix",
    r"/(?!/)|\.\.?/|~/": "file",
    f"({_KINDS})s?/": "kube",
    **{
        f".*:{service.default_port}/": service.name
        for service in SERVICES
        if service.probe and service.ports and not service.serves_http
    },
    "minio:9000/(?!minio/)": "s3",
    ".*[/?].": "http",
}
# Our options, and their names in other tools, without hyphens.
_SYNONYMS = {
    "absent": "missing",
    "attempt-timeout": "connecttimeout maxtime",
    "ca": "cacert cafile sslrootcert",
    "cert": "certfile clientcert sslcert tlscert",
    "cert-key": "keyfile sslkey tlskey",
    # A scheme without patterns gets the next row.
    "matches": "bodyregex match pattern regex regexp",
    "contains": "bodyregex match regex text",
    "expect": "body contains match text",
    "insecure": "allowinsecure insecureskiptlsverify insecureskipverify k noverify skipverify",
    "interval": "delay period",
    "json": "bodyjson jq jsonpath",
    "key": "certkey keyfile sslkey tlskey",
    "method": "get head post",
    "password-env": "clientsecretenv",
    "password-file": "clientsecret clientsecretfile password secret",
    "redirects": "follow followredirects location nofollow noredirect",
    "server-name": "sni",
    "status": "code expect health httpcode statuscode",
    "timeout": "retries wait",
    "tls": "ssl sslmode",
    "token-file": "bearer token",
    "unix-socket": "socket",
    "user": "clientid username",
    "voters": "quorum",
}
# The values of `#role=`, and the flags that people write for them, without hyphens.
_ROLES = {
    "primary": "leader master primary readwrite rw writable write writeable writer",
    "replica": "reader readonly replica ro secondary slave standby",
    "secondary": "reader readonly replica ro secondary slave standby",
}
# Kubernetes turns `db:$(DB_PORT)` into such a text before the gate starts.
_LINK_AS_PORT = r":tcp://[\da-f.:\[\]]+:\d"
_SERVICE_LINK = InvalidInput(
    "the port is a URL, which Kubernetes puts into a variable such as DB_PORT for each Service",
    "write the port's number, or set that variable in the container's env",
    part=":tcp://",
)
_IN_PATH = ("database", "db", "dbname", "keyspace", "namespace", "vhost")


def _expected_form(scheme: Scheme) -> str:
    """Return the advice to write a target in the form of its scheme."""
    if scheme.name == "s3":
        # AWS's own tools write the bucket in place of the server.
        return "write s3://HOST:PORT/BUCKET, or s3s://BUCKET.s3.amazonaws.com for AWS"
    service = "#service=NAME" if scheme.option("service") else ""
    return f"write {scheme.name}://{_FORMS[Form(scheme.form)]}{service}"


def with_advice(
    errors: tuple[InvalidInput, ...], address: str, scheme: Scheme | None
) -> Iterable[InvalidInput]:
    """Return better errors for an invalid address. `scheme` is None if it does not name one."""
    if re.search(_LINK_AS_PORT, address):
        return [_SERVICE_LINK]
    if kind_of(address).format is Format.BARE:
        if guess := _without_scheme(address):
            return [guess]
        expected = "write HOST:PORT"
    elif scheme is None:
        return errors
    else:
        expected, rest = _expected_form(scheme), address.partition("://")[2]
        if re.match(r"[^/?@]*://", rest) and not precedes_url(rest):
            return [InvalidInput("the target has two schemes", expected, part=rest)]
        if scheme.form == Form.HOSTS and errors[0].part == SEVERAL_URLS.part:
            return [InvalidInput("the scheme is repeated", expected, part="://")]
        is_socket = re.match("([^/]*@)?(/|%2[Ff]|unix:/)[^?]*sock", rest)
        if is_socket and scheme.has(UNIX_SOCKET) and not errors[0].option:
            advice = f"write {scheme.name}://localhost#unix-socket=PATH"
            return [InvalidInput("a Unix socket is not a host", advice, part=rest)]
    return (error._replace(correction=error.correction or expected) for error in errors)


def _habit(text: str) -> InvalidInput | None:
    matches = (
        InvalidInput(message, fix) for start, message, fix in _HABITS if re.match(start, text)
    )
    return next(matches, None)


def _without_scheme(address: str) -> InvalidInput | None:
    """Return the problem of an invalid address without `://`, if it is a common first guess."""
    if problem := _habit(address):
        return problem
    if found := re.fullmatch(r"(?:/dev/tcp/)?(\w[\w.-]*+)(?=.*/)[:/](\d+)(?:/tcp)?", address):
        corrected = f"{found[1]}:{found[2]}"
        return InvalidInput(
            "HOST:PORT cannot contain a slash", "write HOST:PORT", corrected=corrected
        )
    if address.startswith("socket:/"):
        corrected = f"unix:///{address.removeprefix('socket:').lstrip('/')}"
        return InvalidInput("this is wait-on's syntax", "write unix:///PATH", corrected=corrected)
    # In `kafka:9092/x`, kafka is a host.
    found = re.fullmatch(r"(\w+)(?::/?|//)(\D.*)", address)
    if found and (scheme := schemes.built_in(found[1].lower())):
        corrected = f"{scheme.name}://{'/' if scheme.form == Form.PATH else ''}{found[2]}"
        message = f":// is missing after {scheme.name}"
        return InvalidInput(message, _expected_form(scheme), corrected=corrected)
    for pattern, name in _LIKELY_SCHEMES.items():
        if re.match(pattern, address):
            return _path_without_scheme(address, name)
    if "@" in address:
        return InvalidInput(
            "a target with credentials needs a scheme", "write SCHEME://USER:PASSWORD@HOST:PORT"
        )
    return None


def _path_without_scheme(address: str, scheme: str) -> InvalidInput:
    message = "a path needs a scheme"
    is_relative = address.startswith((".", "~"))
    corrected = "" if is_relative else f"{scheme}://{address.removeprefix('//')}"
    if scheme == "file":
        advice = "write file:///ABSOLUTE/PATH"
        return InvalidInput(
            message, advice, corrected=corrected, kind=ErrorKind.PATH_WITHOUT_SCHEME
        )
    return InvalidInput(message, f"start it with {scheme}://", corrected=corrected)


def unknown_scheme(address: str) -> InvalidInput:
    """Return the problem of an address in which the text before `://` is not a scheme."""
    start, _, rest = address.partition("://")
    if start and (problem := _habit(start)):
        return problem
    if re.search(_LINK_AS_PORT, address):
        return _SERVICE_LINK
    name = start.lower().removeprefix("jdbc:")
    is_shown = start in mask(address)
    message = f"there is no scheme {start!r}" if is_shown else "there is no such scheme"
    if name in foreign_schemes.SPECIAL:
        return InvalidInput(message, foreign_schemes.SPECIAL[name])
    for service in (name, name.partition("+")[0]):
        if problem := foreign_schemes.substituted(message, service, rest):
            return problem
    if re.fullmatch(_KINDS, name):
        return InvalidInput(message, f"write kube://{name}/NAME", corrected=f"kube://{name}/{rest}")
    names = schemes.names()
    if meant := _meant_scheme(name, names):
        return InvalidInput(message, f"did you mean {meant}://?", corrected=f"{meant}://{rest}")
    advice = (
        "write tcp://HOST:PORT to check only the port "
        "(this does not check TLS, credentials or a database), "
        f"or use one of {', '.join(names)}"
    )
    if same := same_protocol(name):
        advice = "write {}://HOST:PORT{}".format(*same)
    return InvalidInput(message, f"{advice}. For a SQLAlchemy dialect, {extras.dialect_remedy()}")


def _meant_scheme(name: str, names: tuple[str, ...]) -> str:
    """Return the scheme for another name of a service, or for a typing error, or ""."""
    if ours := foreign_schemes.our_scheme(name):
        return ours
    for known in names:
        has_same_letters = set(known) == set(name) and len(known) == len(name)
        if has_same_letters:
            return known
    if similar := closest(name, (*names, *ALIASES), 0.78):
        return canonical(similar)
    return closest(name, dialects.KNOWN, 0.9)


def unknown_option(
    option: OptionTemplate,
    table: Mapping[str, AnyOption],
    scheme: Scheme | None,
    *,
    is_for_any: bool = False,
) -> InvalidInput:
    """Return the problem of an option that is not in the table.

    Without a `scheme`, the table is that of a group, or with `is_for_any` that of all schemes.
    """
    name = option.name.partition(":")[0]
    if scheme:
        lacks = f"{AUTO} has no" if scheme.name == AUTO else f"{scheme.name}:// has no"
    else:
        lacks = "there is no" if is_for_any else "a group has no"
    advice = _option_advice(name, table, scheme) if re.fullmatch("[A-Za-z_-]+", name) else ""
    if name in table:
        message = f"#{name} needs a = before its value"
    elif advice:
        message = f"{lacks} option #{name}"
    else:
        # The name may be the rest of a secret that contains a #.
        message, name = f"{lacks} such option", ""
        others = "see precheck help SCHEME" if is_for_any else f"use one of {', '.join(table)}"
        advice = f"write %23 for a # in a value, or {others}"
    return InvalidInput(message, advice, option=name, part=f"#{option.written}")


def _option_advice(name: str, table: Mapping[str, AnyOption], scheme: Scheme | None) -> str:
    """Return what to write instead of an unknown option, or "" if it resembles nothing."""
    name = name.lower().replace("_", "-")
    if re.fullmatch("(expect(ed)?|response)-?headers?", name):
        # Our `header` is sent, so it would make the gate open too early.
        return _did_you_mean(table["expect-header"]) if "expect-header" in table else ""
    # This name is about the reply, unlike our `body`.
    name = re.sub("^expect(ed)?-body$", "text", name)
    name = re.sub("^(expect|expected|request)-", "", name)
    names = [name]
    names += (ours for ours, words in _SYNONYMS.items() if name.replace("-", "") in words.split())
    for known in names:
        if known in table:
            return _did_you_mean(table[known])
    for role, words in _ROLES.items():
        if name.replace("-", "") in words.split():
            names = ["role"]
            if "role" in table and role in table["role"].kind.shape.split("|"):
                return f"did you mean #role={role}?"
    if advice := _belongs_elsewhere(names, scheme):
        return advice
    similar = closest(name, table, 0.75)
    if not similar:
        # A slight likeness is often chance, as between `cluster` and `user`.
        same_start = [known for known in table if known[0] == name[:1]]
        similar = closest(name, same_start, 0.65)
    return _did_you_mean(table[similar]) if similar else ""


def _did_you_mean(option: AnyOption) -> str:
    if option.kind is FLAG:
        return f"did you mean #{option.name}?"
    return f"did you mean #{option.name}={option.kind.shape}?"


def _schemes_with(option: str) -> list[str]:
    built_in = filter(None, map(schemes.built_in, schemes.BUILT_IN))
    return [f"{scheme.name}://" for scheme in built_in if scheme.option(option)]


def _belongs_elsewhere(names: list[str], scheme: Scheme | None) -> str:
    """Return advice if an option with one of these names belongs to a member, the path or TLS."""
    if scheme is None:
        for option in COMMON:
            if option.name in names:
                return f"write #{option.name} after each target in the group"
        return "remove it, and add the target auto#file=PATH" if names[0] == "file" else ""
    if scheme.name == AUTO and names[0] == ON_TIMEOUT.name:
        return "remove it; auto starts the application after its timeout, unless you add #required"
    if scheme.name == AUTO and _schemes_with(names[0]):
        return (
            "add a target for one server, and move the option there, as in env(NAME)#role=primary"
        )
    if names[0] == "required":
        return "remove it; only auto needs it, because the gate always requires other targets"
    if names[0] == "login":
        return "remove it; only auto needs it, because other targets always use their credentials"
    if names[0] in _IN_PATH and (scheme.databases or scheme.name in ("influxdb", "temporal")):
        return f"write it after the host, as in {scheme.name}://HOST/{names[0].upper()}"
    if "tls" in names and scheme.plain:
        return f"remove it, because {scheme.name}:// always uses TLS"
    secure = schemes.built_in("tls" if scheme.name in ("dns", "tcp") else f"{scheme.name}s")
    if secure and ("tls" in names or any(map(secure.option, names))):
        return f"use {secure.name}:// for TLS, or remove the option"
    if scheme.name in ("dns", "tcp") and (others := _schemes_with(names[0])):
        return f"use a scheme that has #{names[0]}, such as {' or '.join(others[:2])}"
    return ""

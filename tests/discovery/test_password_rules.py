"""The rules for TLS hold for generated applications. These tests connect to nothing.

An application has a few connections, each with its own prefix. Their forms, hosts and TLS settings
are independent of each other. The tests compare the protection of each password that the gate would
send with the protection that each connection demands if it is alone.
"""

import json
import re
import tempfile
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from service_precheck.core.errors import UsageError
from service_precheck.reading import expanded, parse_all
from service_precheck.targets.groups import leaves
from service_precheck.targets.options.security import CA, INSECURE, VERIFY_CA, wants_tls
from service_precheck.targets.target import Target

pytestmark = pytest.mark.slow


class Kind(NamedTuple):
    """A kind of server. `unassigned` has settings that demand TLS, with prefixes of their own."""

    scheme: str
    port: int
    prefixes: tuple[str, ...]
    parameters: tuple[str, ...]
    unassigned: tuple[str, ...]


# fmt: off
KINDS = (
    Kind(
        "postgresql", 5432, ("DB", "DATABASE", "POSTGRES", "SHOP_DB"),
        ("sslmode=disable", "sslmode=prefer", "sslmode=require", "sslmode=verify-full", "ssl=true",
         "ssl=false", "sslrootcert=/ca", "channel_binding=require", "require_auth=scram-sha-256",
         "sslaccept=strict", "gssencmode=require", "ssl_min_protocol_version=TLSv1.3"),
        ("PG_SSL=true", "PGSSL=1", "SQL_SSL_MODE=require", "ORM_DB_CA_CERT=/ca", "SSLMODE=require",
         "USE_SSL_FOR_DB=yes", "EXTRA_PARAMETERS=a=b&sslmode=verify-full"),
    ),
    Kind(
        "mysql", 3306, ("DB", "DATABASE", "MYSQL", "SHOP_DB"),
        ("sslMode=DISABLED", "sslMode=REQUIRED", "sslMode=VERIFY_IDENTITY", "tls=true",
         "useSSL=false", "tls=skip-verify", "requireSSL=true", "ssl=require", "sslVerify=false",
         "sslaccept=strict", "allowPublicKeyRetrieval=false"),
        ("MARIADB_ATTR_SSL_CA=/ca", "ORM_DB_SSL_REJECT_UNAUTHORIZED=false", "RDS_DISABLE_TLS=false",
         "JAVA_OPTS=-Xmx1g -Ddatasource.useSSL=true"),
    ),
    Kind(
        "redis", 6379, ("REDIS", "CACHE", "BROKER", "SHOP_REDIS"),
        ("scheme=tls", "ssl=true", "ssl=false", "ssl_cert_reqs=required", "protocol=3"),
        ("JOBS__CELERY__SSL_ACTIVE=True", "VALKEY_SCHEME=rediss", "QUEUE_USE_TLS=1",
         "SESSIONS=rediss://${HOST}"),
    ),
)
SWITCHES = ("", "", "", "SSL=true", "SSL=false", "SSLMODE=require", "SSL_CA=/ca", "SSL_CIPHER=x")
# fmt: on
FURTHER_DEMANDS = ("channel-binding", "require-auth", "no-key-retrieval", "min-tls")


class Connection(NamedTuple):
    """One connection of an application, as a URL or as separate variables."""

    kind: Kind
    prefix: str
    is_url: bool
    host: str = "db"
    parameters: str = ""
    switch: str = ""
    has_login: bool = True

    @property
    def name(self) -> str:
        return f"{self.prefix}_URL" if self.is_url else f"{self.prefix}_HOST"

    @property
    def variables(self) -> dict[str, str]:
        password = f"for-{self.host}" if self.has_login else ""
        if self.is_url:
            login = f"app:{password}@" if password else ""
            url = f"{self.kind.scheme}://{login}{self.host}:{self.kind.port}/1?{self.parameters}"
            values = {"URL": url.removesuffix("?")}
        else:
            values = {"HOST": self.host, "PORT": str(self.kind.port), "USER": "app"}
            values |= {"PASSWORD": password, "OPTIONS": self.parameters}
        values |= assignment(self.switch)
        return {f"{self.prefix}_{ending}": value for ending, value in values.items() if value}

    @property
    def may_name_its_mode(self) -> bool:
        return self.is_url and bool(self.parameters)


def assignment(text: str) -> dict[str, str]:
    name, _, value = text.partition("=")
    return {name: value}


def parameters(kind: Kind) -> st.SearchStrategy[str]:
    chosen = st.lists(
        st.sampled_from(kind.parameters), max_size=3, unique_by=lambda text: text.partition("=")[0]
    )
    return chosen.map("&".join)


@st.composite
def applications(draw: st.DrawFn) -> list[Connection]:
    kind = draw(st.sampled_from(KINDS))
    prefixes = draw(st.lists(st.sampled_from(kind.prefixes), min_size=1, max_size=3, unique=True))
    return [
        Connection(
            kind,
            prefix,
            is_url=draw(st.booleans()),
            host=draw(st.sampled_from(("db", "db", "db", "other"))),
            parameters=draw(st.just("") | parameters(kind)),
            switch=draw(st.sampled_from(SWITCHES)),
            has_login=draw(st.sampled_from((True, True, True, False))),
        )
        for prefix in prefixes
    ]


def variables_of(application: list[Connection]) -> dict[str, str]:
    return {name: value for each in application for name, value in each.variables.items()}


def logins(variables: dict[str, str], *texts: str) -> list[Target]:
    """Return the targets that would send a password."""
    try:
        root = expanded(parse_all([(text, "") for text in texts], variables), variables)
    except UsageError:
        # The gate exits before it connects. Other tests require logins, so this cannot hide much.
        return []
    return [target for target in leaves(root) if target.has_password()]


def protection(target: Target) -> set[str]:
    """Return what a server must prove before a target sends it the password."""
    proofs = {name for name, _ in target.given if name in FURTHER_DEMANDS}
    if wants_tls(target):
        proofs.add("encryption")
        if not target[INSECURE]:
            proofs.add("authority")
            if not target[VERIFY_CA]:
                proofs.add("name")
            if target[CA]:
                proofs.add(target[CA])
    return proofs


def assert_protects(target: Target, connection: Connection) -> None:
    """Check that a target is as careful as the connection would be if it were alone."""
    alone = logins(connection._replace(has_login=True).variables, f"env({connection.name})")
    if alone:
        assert protection(target) >= protection(alone[0])
    else:
        # An unknown parameter such as Redis' `?ssl=true` shows only that TLS is needed.
        assert re.search("(ssl|tls)=true", connection.parameters)
        assert "encryption" in protection(target)


@settings(max_examples=400)
@given(applications())
def test_no_choice_of_targets_weakens_a_login(application: list[Connection]) -> None:
    """Each password meets the demands of all connections to its server, and goes nowhere else."""
    variables = variables_of(application)
    sent = logins(variables, "auto")
    for chosen in application:
        sent += logins(variables, f"auto#ignore={chosen.name}")
        beside_auto = logins(variables, "auto", f"env({chosen.name})")
        sent += [each for each in beside_auto if each.found_in or not chosen.may_name_its_mode]
    for target in sent:
        assert target.password.reveal() == f"for-{target.host}"
        for connection in application:
            if connection.host == target.host:
                assert_protects(target, connection)


@given(applications(), st.sampled_from(("disable", "prefer", "require")))
def test_a_named_url_keeps_its_own_mode(application: list[Connection], mode: str) -> None:
    """A stale setting can neither stop this login, nor make it wait for TLS."""
    own = {"MAIN_URL": f"postgres://app:for-db@db/1?sslmode={mode}"}
    (alone,) = logins(own, "env(MAIN_URL)")
    assert logins(variables_of(application) | own, "env(MAIN_URL)") == [alone]


@given(applications(), st.data())
def test_an_unassigned_setting(application: list[Connection], data: st.DataObject) -> None:
    """It stops the login of a connection that says nothing about TLS, but not after `SSL=false`."""
    kind = application[0].kind
    silent = Connection(kind, application[0].prefix, application[0].is_url)
    unassigned = assignment(data.draw(st.sampled_from(kind.unassigned)))
    for text in ("auto", f"env({silent.name})"):
        assert logins(silent.variables, text)
        assert not logins(silent.variables | unassigned, text)
        assert logins(silent._replace(switch="SSL=false").variables | unassigned, text)


@given(applications())
def test_the_settings_of_another_server(application: list[Connection]) -> None:
    """They cost no login. This also keeps a gate that never logs in from passing these tests."""
    first = application[0]
    own = Connection(first.kind, first.prefix, first.is_url)
    others = [
        connection._replace(prefix=f"REPORTS_{connection.prefix}", host="other")
        for connection in application
    ]
    for text in ("auto", f"env({own.name})"):
        sent = logins(variables_of([own, *others]), text)
        assert "db" in [target.host for target in sent]


@settings(max_examples=300)
@given(st.sampled_from(KINDS), st.data())
def test_separate_parameters_are_never_weaker(kind: Kind, data: st.DataObject) -> None:
    """`DB_OPTIONS` beside a host demands at least as much as the same parameters in a URL."""
    host = Connection(kind, kind.prefixes[0], is_url=False, parameters=data.draw(parameters(kind)))
    sent = logins(host.variables, "auto")
    if host.parameters in ("", "sslmode=require", "sslMode=REQUIRED", "ssl=true"):
        assert sent
    for target in sent:
        in_url = logins(host._replace(is_url=True).variables, "auto")
        if in_url:
            assert protection(target) >= protection(in_url[0])
        else:
            assert "name" in protection(target)


@given(st.sampled_from(KINDS), st.data())
def test_a_named_url_replaces_its_parts(kind: Kind, data: st.DataObject) -> None:
    """`auto` keeps a host variable only if it names another server."""
    first, second, *_ = data.draw(st.permutations(kind.prefixes))
    url = Connection(kind, first, is_url=True)
    host = Connection(kind, second, is_url=False, host=data.draw(st.sampled_from(("db", "other"))))
    sent = logins(variables_of([url, host]), "auto", f"env({url.name})")
    assert [target.host for target in sent] == list(dict.fromkeys(("db", host.host)))


def nested(variables):
    """Return `{"db": {"host": ...}}` for `DB_HOST`. A name may be the start of another one."""
    tree = {}
    for name, value in variables.items():
        parent, _, rest = name.lower().partition("_")
        tree.setdefault(parent, {})[rest.replace("_", ".")] = value
    return tree


def as_lines(variables, start=""):
    return "".join(f"{start}{name}={value}\n" for name, value in variables.items())


# Each function returns the name and the text of a file.
FILES = (
    lambda values: (".env", as_lines(values)),
    lambda values: ("a.properties", as_lines(values)),
    lambda values: ("a.ini", as_lines(values)),
    lambda values: ("a.json", json.dumps(nested(values))),
    lambda values: ("a.yaml", yaml.safe_dump(nested(values))),
)
# Here, the settings name no servers.
VARIANTS = (
    lambda values: ("a.yaml", yaml.safe_dump_all([{}, nested(values)])),
    lambda values: ("a.yaml", yaml.safe_dump({"%prod": nested(values)})),
    lambda values: ("a.properties", f"#---\n{as_lines(values)}"),
    lambda values: ("a.properties", as_lines(values, "%prod.")),
    lambda values: (".env", f"CONFIG_JSON='{json.dumps(nested(values))}'"),
)


def logins_with_file(file, variables, *texts):
    name, text = file
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, name).write_text(text)
        return logins(variables, f"auto#file={folder}/{name}", *texts)


@settings(max_examples=300)
@given(applications(), st.sampled_from(FILES), st.data())
def test_a_file_is_as_good_as_variables(application, as_file, data):
    """Any part of the settings may be in a file. Both forms still send the same passwords."""
    variables = variables_of(application)
    names = data.draw(st.sets(st.sampled_from(sorted(variables))))
    file = as_file({name: variables[name] for name in sorted(names)})
    rest = {name: value for name, value in variables.items() if name not in names}
    for target in logins_with_file(file, rest):
        assert target.password.reveal() == f"for-{target.host}"
        for connection in application:
            if connection.host == target.host:
                assert_protects(target, connection)
    named = f"env({application[0].name})"
    if application[0].name in rest:
        sent = [target for target in logins_with_file(file, rest, named) if not target.found_in]
        assert sent == logins(variables, named)


@settings(max_examples=300)
@given(st.sampled_from(KINDS), st.sampled_from(VARIANTS), st.booleans(), st.data())
def test_a_variant_never_weakens_a_login(kind, as_file, is_url, data):
    """A profile or a JSON value changes a connection. The gate meets the demands of both."""
    base = Connection(kind, kind.prefixes[0], is_url, switch=data.draw(st.sampled_from(SWITCHES)))
    changed = base._replace(
        parameters=data.draw(st.just("") | parameters(kind)),
        switch=data.draw(st.sampled_from(SWITCHES)) or base.switch,
    )
    changes = dict(changed.variables.items() - base.variables.items())
    for others in ((), (f"env({base.name})",)):
        sent = logins_with_file(as_file(changes), base.variables, *others)
        if not changes:
            assert len(sent) == len(logins(base.variables, "auto"))
        for target in sent:
            (expected,) = logins(base.variables | changes, f"env({base.name})")
            assert protection(target) >= protection(expected)

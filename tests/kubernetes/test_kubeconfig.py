"""kubeconfig files: contexts, certificates, tokens, and errors in each field."""

import base64
import contextlib
import json
import os
import ssl
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.editors import SAVED
from harness.tls import Authority
from service_precheck.core.errors import NotReady
from service_precheck.kubernetes import locate
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.system import clock
from tests.kubernetes.objects import Object
from tests.kubernetes.scripted import (
    ApiServer,
    FakePlugin,
    kubeconfig,
    listed,
    named,
    prints,
    tls_server,
)


@pytest.fixture
def mutual_tls_api() -> Iterator[tuple[ApiServer, Authority]]:
    """Return an API server that requires a client certificate.

    Its own certificate is for api.example.
    """
    with tls_server("api.example", ssl.CERT_REQUIRED) as server:
        yield server


def encoded(path: Path) -> str:
    return base64.b64encode(path.read_bytes()).decode()


def in_memory() -> list[str]:
    """Return the names of the certificates that this process keeps in memory files."""
    found = []
    for number in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            found.append(os.readlink(f"/proc/self/fd/{number}"))
    return [name for name in found if name.startswith("/memfd:kubeconfig")]


def test_context_sets_namespace_and_token(api: ApiServer, tmp_path: Path, ask: Ask) -> None:
    """The option `context` selects a context of the kubeconfig file, with its namespace and
    token."""
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", token="very-secret")
    api.lists = [listed("1")]
    assert "in other yet" in ask(f"kube://cm/a#context=y#kubeconfig={config}").seen
    assert api.tokens == ["Bearer very-secret"]
    verdict = ask(f"kube://cm/a#context=z#kubeconfig={config}")
    assert (verdict.cause, "there is no context 'z'" in verdict.seen) == ("local", True)


def test_several_yaml_files(
    api: ApiServer, tmp_path: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """$KUBECONFIG may list several files.

    If a setting is in more than one, the first file counts.
    """
    whole = json.loads(kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}").read_text())
    first, second = tmp_path / "first", tmp_path / "second"
    first.write_text(yaml.safe_dump({"current-context": "y"}))
    second.write_text(yaml.safe_dump(whole))
    monkeypatch.setenv("KUBECONFIG", f"{first}:{second}")
    api.lists = [listed("1")]
    assert "in other yet" in ask("kube://cm/a").seen


def test_relative_paths_start_at_their_file(
    tls_api: tuple[ApiServer, Authority],
    tmp_path: Path,
    ask: Ask,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A relative path in a kubeconfig file is relative to the folder of that file."""
    api, authority = tls_api
    whole = json.loads(
        kubeconfig(tmp_path, f"https://127.0.0.1:{api.port}", tokenFile="token").read_text()
    )
    whole["clusters"][0]["cluster"]["certificate-authority"] = "ca.crt"
    paths = []
    for name in ("contexts", "clusters", "users"):
        folder = tmp_path / name
        folder.mkdir()
        paths.append(folder / "config")
        paths[-1].write_text(json.dumps({name: whole[name]}))
    paths[0].write_text(json.dumps({"contexts": whole["contexts"], "current-context": "x"}))
    (tmp_path / "clusters" / "ca.crt").write_bytes(authority.file.read_bytes())
    (tmp_path / "users" / "token").write_text("of-the-user")
    monkeypatch.setenv("KUBECONFIG", ":".join(map(str, paths)))
    assert ask("kube://cm/a").seen == "configmap a in shop exists"
    assert api.tokens == ["Bearer of-the-user"]


def test_large_and_empty_files(
    tls_api: tuple[ApiServer, Authority],
    tmp_path: Path,
    ask: Ask,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The client reads large files, base64 with line breaks, and empty files, since all of these
    are common."""
    api, authority = tls_api
    trusted = base64.encodebytes(authority.file.read_bytes()).decode().replace("\n", "\r\n")
    cluster = {"certificate-authority-data": trusted, "extensions": [{"name": "x" * 300_000}]}
    whole = kubeconfig(tmp_path, f"https://127.0.0.1:{api.port}", cluster)
    empty = tmp_path / "empty"
    empty.write_text(" \n")
    monkeypatch.setenv("KUBECONFIG", f"{empty}:{whole}")
    assert ask("kube://cm/a").ready
    monkeypatch.setenv("KUBECONFIG", str(empty))
    verdict = ask("kube://cm/a")
    assert (verdict.cause, verdict.seen) == ("local", f"there is no current-context in {empty}")
    config = kubeconfig(tmp_path, "http://127.0.0.1:1", context="")
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert verdict.seen == f"there is no current-context in {config}"
    assert verdict.hint == "choose one of the contexts: x, y"


def test_server_without_scheme(
    tls_api: tuple[ApiServer, Authority], api: ApiServer, tmp_path: Path, ask: Ask
) -> None:
    """If the server's address has no scheme, the client uses TLS only if another setting is about
    TLS. client-go does the same."""
    api.lists = [listed("1", named("a"))]
    assert ask(f"kube://cm/a#kubeconfig={kubeconfig(tmp_path, f'127.0.0.1:{api.port}')}").ready
    server, authority = tls_api
    cluster = {"certificate-authority": str(authority.file)}
    config = kubeconfig(tmp_path, f"127.0.0.1:{server.port}", cluster)
    assert ask(f"kube://cm/a#kubeconfig={config}").ready


def test_python_without_files_in_memory(
    tls_api: tuple[ApiServer, Authority], tmp_path: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """macOS has no files in memory.

    A temporary file replaces the one in memory, and does not remain.
    """
    api, authority = tls_api
    cluster = {"certificate-authority-data": base64.b64encode(authority.file.read_bytes()).decode()}
    path = kubeconfig(tmp_path, f"https://127.0.0.1:{api.port}", cluster)
    (tmp_path / "temporary").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "temporary"))
    monkeypatch.setattr("service_precheck.system.memory_files.create", lambda _: None)
    assert ask(f"kube://cm/a#kubeconfig={path}").ready
    assert not any((tmp_path / "temporary").iterdir())


@pytest.mark.slow
@pytest.mark.parametrize("how", ["data", "file", "plugin"])
def test_client_certificate_logs_in(
    mutual_tls_api: tuple[ApiServer, Authority], tmp_path: Path, ask: Ask, how: str
) -> None:
    """The client certificate can be in the kubeconfig file, in separate files, or in a plugin's
    output."""
    api, authority = mutual_tls_api
    client = authority.client("cart@example.org")
    cluster: Object = {"tls-server-name": "api.example"}
    user: Object
    if how == "data":
        cluster["certificate-authority-data"] = encoded(authority.file)
        user = {"client-certificate-data": encoded(client.chain)}
        user["client-key-data"] = encoded(client.key)
    else:
        for name, path in (("ca", authority.file), ("c.crt", client.chain), ("c.key", client.key)):
            (tmp_path / name).write_bytes(path.read_bytes())
        cluster["certificate-authority"] = "ca"
        user = {"client-certificate": "c.crt", "client-key": "c.key"}
    if how == "plugin":
        login = {"clientCertificateData": client.chain.read_text()}
        login["clientKeyData"] = client.key.read_text()
        FakePlugin(tmp_path, prints(**login))
        user = {"exec": {"command": "./plugin"}}
    config = kubeconfig(tmp_path, f"https://127.0.0.1:{api.port}", cluster, **user)
    assert ask(f"kube://cm/a#kubeconfig={config}").ready
    assert not in_memory()
    assert "cart@example.org" in str(api.client_certificates[-1])
    assert set(api.server_names) == {"api.example"}
    config = kubeconfig(tmp_path, f"https://127.0.0.1:{api.port}", cluster)
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert (verdict.cause, verdict.hint) == ("tls-client-cert", "")


def test_key_must_match_the_certificate(tmp_path: Path, authority: Authority, ask: Ask) -> None:
    """If the client certificate's key is wrong or missing, the verdict names the field."""
    first, other = authority.client(), authority.client()
    user: Object = {"client-certificate": str(first.chain), "client-key-data": encoded(other.key)}
    config = kubeconfig(tmp_path, "https://127.0.0.1:1", **user)
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert verdict.cause == "local"
    assert verdict.seen == (f"client-key-data of user u in {config} does not match the certificate")
    del user["client-key-data"]
    config = kubeconfig(tmp_path, "https://127.0.0.1:1", **user)
    assert (
        f"client-key of user u in {config} is not set"
        in ask(f"kube://cm/a#kubeconfig={config}").seen
    )


def test_server_certificate_is_verified(
    tls_api: tuple[ApiServer, Authority], tmp_path: Path, ask: Ask
) -> None:
    """The client refuses a server certificate from an unknown authority or for another name, unless
    insecure-skip-tls-verify is set."""
    api, authority = tls_api
    server = f"https://127.0.0.1:{api.port}"
    config = kubeconfig(tmp_path, server)
    assert ask(f"kube://cm/a#kubeconfig={config}").cause == "tls-untrusted"
    cluster: Object = {"certificate-authority": str(authority.file)}
    config = kubeconfig(tmp_path, server, cluster | {"tls-server-name": "other.example"})
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert (verdict.cause, verdict.hint) == ("tls-name", "")
    config = kubeconfig(tmp_path, server, {"insecure-skip-tls-verify": True})
    assert ask(f"kube://cm/a#kubeconfig={config}").ready


@pytest.mark.parametrize(
    ("text", "expected_text"),
    [
        ("[]", "is not a kubeconfig file"),
        ("{", "is not valid YAML"),
        ("[" * 30_000, "is not valid YAML"),
        ("a: " + "[" * 300 + "]" * 300, "is not valid YAML"),
        ("a: &a [*a]", "is not valid YAML (line 1)"),
        ("x: 2024-02-31\ny: !!int z\n<<: 1", "there is no current-context in"),
        ('{"current-context": "x"}', "there is no context 'x'"),
        ('{"current-context": "x", "contexts": [{"name": "x"}]}', "cluster of context x in"),
    ],
)
def test_unusable_file_is_local(tmp_path: Path, ask: Ask, text: str, expected_text: str) -> None:
    """If a kubeconfig file cannot be used, the verdict names it. The gate keeps waiting, because
    somebody may fix the file."""
    path = tmp_path / "config"
    path.write_text(text)
    verdict = ask(f"kube://cm/a#kubeconfig={path}")
    assert verdict.cause == "local"
    assert expected_text in verdict.seen
    assert str(path) in verdict.seen


@pytest.mark.parametrize(
    ("cluster", "user", "expected_text"),
    [
        ({"server": ""}, {}, "server of cluster c in {} is not set"),
        ({"server": ["x"]}, {}, "server of cluster c in {} is not a string"),
        ({"server": "http://exämple.org"}, {}, "server of cluster c in {} is neither"),
        ({"server": "https://[::1"}, {}, "server of cluster c in {} is neither"),
        ({"server": "https://h:99999"}, {}, "server of cluster c in {} is neither"),
        ({"server": "ftp://h"}, {}, "server of cluster c in {} is neither"),
        # These used to end in a look-up of an empty name, or of the name https.
        ({"server": "k8s://10.0.0.1:6443"}, {}, "server of cluster c in {} is neither"),
        ({"server": "a+b://h"}, {}, "server of cluster c in {} is neither"),
        ({"server": "://h"}, {}, "server of cluster c in {} is neither"),
        ({"server": "https:/h"}, {}, "server of cluster c in {} is neither"),
        ({"server": "https://h:6443 "}, {}, "server of cluster c in {} is neither"),
        ({"server": "http://h/a b\r\nX: y"}, {}, "server of cluster c in {} contains a line break"),
        (
            {"tls-server-name": "exämple"},
            {},
            "tls-server-name of cluster c in {} is not a host name",
        ),
        ({"tls-server-name": "a\0b"}, {}, "tls-server-name of cluster c in {} contains"),
        (
            {"tls-server-name": "::1%" + "a" * 300},
            {},
            "tls-server-name of cluster c in {} is not a host name",
        ),
        (
            {"insecure-skip-tls-verify": "true"},
            {},
            "insecure-skip-tls-verify of cluster c in {} is neither true nor false",
        ),
        (
            {"insecure-skip-tls-verify": True, "certificate-authority": "/ca.pem"},
            {},
            "insecure-skip-tls-verify of cluster c in {} contradicts certificate-authority",
        ),
        (
            {"certificate-authority": "a\0b"},
            {},
            "certificate-authority of cluster c in {} contains",
        ),
        (
            {"certificate-authority": "none"},
            {},
            "certificate-authority of cluster c in {} names {}/none, which cannot be read: No such",
        ),
        (
            {"certificate-authority-data": "Zm9v"},
            {},
            "certificate-authority-data of cluster c in {} is not a PEM certificate",
        ),
        (
            {},
            {"client-certificate-data": "é"},
            "client-certificate-data of user u in {} is not valid base64",
        ),
        (
            {},
            {"client-certificate-data": "a b="},
            "client-certificate-data of user u in {} is not valid base64",
        ),
        (
            {},
            {"client-certificate-data": "Zm9v"},
            "client-certificate-data of user u in {} is not a PEM certificate",
        ),
        (
            {},
            {"client-key-data": "Zm9v"},
            "client-key-data of user u in {} needs a certificate, too",
        ),
        ({}, {"token": "a\nb"}, "token of user u in {} contains a line break"),
        ({}, {"token": "\ud800"}, "{} is not valid YAML"),
        ({}, {"tokenFile": "a\0b"}, "tokenFile of user u in {} contains"),
        ({}, {"exec": "aws"}, "exec of user u in {} is not an object"),
        ({}, {"exec": {"args": []}}, "command of exec of user u in {} is not set"),
        ({}, {"exec": {"command": "a\0b"}}, "command of exec of user u in {} contains"),
        ({}, {"exec": {"command": "a", "args": ["\0"]}}, "args of exec of user u in {} contains"),
        ({}, {"exec": {"command": "a", "args": "x"}}, "args of exec of user u in {} is not a list"),
        (
            {},
            {"exec": {"command": "a", "env": [{"name": "A=B"}]}},
            "env of exec of user u in {} has a variable",
        ),
        (
            {},
            {"exec": {"command": "a", "env": [{"name": "A", "value": "\0"}]}},
            "env of exec of user u in {} contains",
        ),
    ],
)
def test_unusable_field_is_named(
    tmp_path: Path, ask: Ask, cluster: Object, user: Object, expected_text: str
) -> None:
    """If a field has a wrong value, the verdict names the field, the file, and the cluster or user.

    It contains no secret.
    """
    config = kubeconfig(tmp_path, "https://127.0.0.1:1", cluster, **user)
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert verdict.cause == "local"
    assert expected_text.format(config, tmp_path) in verdict.seen
    assert "#" not in verdict.hint


def test_unusable_namespace_is_named(tmp_path: Path, ask: Ask) -> None:
    """A namespace becomes part of a URL's path, so the client refuses an invalid one."""
    config = kubeconfig(tmp_path, "http://127.0.0.1:1")
    config.write_text(config.read_text().replace('"shop"', '"a/../b"'))
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert verdict.cause == "local"
    assert f"namespace of context x in {config} is not a valid name for a namespace" in verdict.seen


@pytest.mark.parametrize("login", ["token", "tokenFile", "client-certificate"])
def test_written_credentials_outrank_a_plugin(
    tls_api: tuple[ApiServer, Authority], tmp_path: Path, ask: Ask, login: str
) -> None:
    """As in client-go, the plugin does not run if the user has a token or a certificate."""
    api, authority = tls_api
    program = FakePlugin(tmp_path, prints(token="of-the-plugin"))
    (tmp_path / "token").write_text("written")
    client = authority.client("cart@example.org")
    users: dict[str, Object] = {
        "token": {"token": "written"},
        "tokenFile": {"tokenFile": "token"},
        "client-certificate": {
            "client-certificate": str(client.chain),
            "client-key": str(client.key),
        },
    }
    cluster = {"certificate-authority": str(authority.file)}
    server = f"https://127.0.0.1:{api.port}"
    config = kubeconfig(tmp_path, server, cluster, exec={"command": "./plugin"}, **users[login])
    assert ask(f"kube://cm/a#kubeconfig={config}").ready
    assert not program.pids()
    assert ("Bearer written" in api.tokens) == (login != "client-certificate")


def test_unsupported_settings_are_refused(tmp_path: Path, ask: Ask) -> None:
    """The client refuses settings that it does not support.

    If it ignored them, it might log in as another user than kubectl.
    """
    secret = "http://proxy-user:S3cretPw@proxy:3128"
    users: tuple[Object, ...] = (
        {"as": secret},
        {"username": secret},
        {"auth-provider": {"name": secret}},
    )
    for user in users:
        name, config = next(iter(user)), kubeconfig(tmp_path, "http://127.0.0.1:1", **user)
        verdict = ask(f"kube://cm/a#kubeconfig={config}")
        assert verdict.cause == "unsupported"
        assert verdict.seen.startswith(f"{name} of user u in {config} is")


@pytest.mark.parametrize(
    "server",
    [
        *("admin:S3cretPw@10.0.0.1:6443", "https://admin:S3cretPw@10.0.0.1", "S3cretPw@10.0.0.1"),
        *("ftp://admin:S3cretPw@h", "https://admin:S3cretPw/@h", "admin:S3cret@Pw/x@[::1"),
    ],
)
def test_login_in_server_address_is_hidden(tmp_path: Path, ask: Ask, server: str) -> None:
    """If the server's address contains credentials, the client refuses the address.

    No verdict contains the credentials.
    """
    config = kubeconfig(tmp_path, server)
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert verdict.cause in ("unsupported", "local")
    assert f"server of cluster c in {config}" in verdict.seen
    assert "S3cret" not in f"{verdict.seen} {verdict.hint}"


VALUES = st.recursive(
    st.none()
    | st.booleans()
    | st.integers()
    | st.floats()
    | st.text(max_size=6)
    | st.sampled_from(
        ["c", "u", "x", "https://127.0.0.1:1", "127.0.0.1:1", "\ud800", "Zm9v", "/none", "é.x"]
    ),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.text(max_size=3), inner),
    max_leaves=4,
)

# None of these programs exists, so the test never runs one.
SPEC = st.fixed_dictionaries(
    {"command": st.sampled_from(["/none", "a\0b", "", "/\ud800", 1, None])},
    optional=dict.fromkeys(
        ("args", "env", "apiVersion", "installHint", "provideClusterInfo"),
        VALUES | st.lists(st.fixed_dictionaries({"name": VALUES, "value": VALUES}), max_size=2),
    ),
)

CLUSTER = st.fixed_dictionaries(
    {},
    optional={
        "server": VALUES | st.just("https://127.0.0.1:1"),
        **dict.fromkeys(
            ("certificate-authority", "certificate-authority-data", "tls-server-name"), VALUES
        ),
        **dict.fromkeys(("insecure-skip-tls-verify", "proxy-url", "extensions"), VALUES),
    },
)

USER = st.fixed_dictionaries(
    {},
    optional={
        "exec": VALUES | SPEC,
        **dict.fromkeys(("client-certificate", "client-certificate-data", "client-key"), VALUES),
        **dict.fromkeys(("client-key-data", "token", "tokenFile", "as", "username"), VALUES),
    },
)

CONTEXT = st.fixed_dictionaries(
    {"cluster": st.just("c") | VALUES},
    optional={"user": st.just("u") | VALUES, "namespace": VALUES},
)


def entries(what: str, name: str, inside: st.SearchStrategy[object]) -> st.SearchStrategy[object]:
    return st.lists(st.fixed_dictionaries({"name": st.just(name), what: inside}), max_size=2)


KUBECONFIGS = st.fixed_dictionaries(
    {
        "current-context": st.just("x"),
        "contexts": entries("context", "x", CONTEXT | VALUES) | VALUES,
        "clusters": entries("cluster", "c", CLUSTER | VALUES) | VALUES,
        "users": entries("user", "u", USER | VALUES) | VALUES,
    }
).map(json.dumps)

# Random texts of words and characters that have a meaning in YAML.
YAMLS = st.lists(
    st.sampled_from(
        [
            *("a", ": ", "- ", "\n", "  ", "[", "]", "{", "}", "&a ", "*a", "!!int ", "!!binary "),
            *("!!timestamp ", "2024-02-31", "0b_", "1:30", "<<: ", "? ", "'", "|\n", "---\n", "~"),
            *("contexts", "current-context", "x", "\t", "%YAML 9.9\n", "!!bool z", "\ufeff", "#"),
        ]
    ),
    max_size=14,
).map("".join)


@pytest.mark.slow
@settings(
    max_examples=400, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(KUBECONFIGS | YAMLS | st.binary(max_size=12))
def test_any_kubeconfig_gives_access_or_a_verdict(tmp_path: Path, text: str | bytes) -> None:
    """Whatever a kubeconfig file contains, the client accepts it or raises `NotReady`.

    No file stays open.
    """
    path = tmp_path / "config"
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    with contextlib.suppress(NotReady):
        attempt = Attempt(clock.monotonic() + 5, Shared())
        with locate.locate(attempt, str(path)) as access:
            access.token(None)
    assert not in_memory()


@pytest.mark.parametrize("saved", SAVED)
def test_the_ways_to_save_a_file(saved, tmp_path, ask):
    """The gate reads the name of the context in each."""
    (tmp_path / "config").write_bytes(SAVED[saved]("kind: Config\ncurrent-context: büro\n"))
    assert "there is no context 'büro'" in ask(f"kube://cm/a#kubeconfig={tmp_path}/config").seen

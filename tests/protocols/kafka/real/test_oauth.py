"""OAUTHBEARER with Keycloak, whose signatures Kafka checks. kafka-python must agree."""

import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.keycloak import Keycloak
from harness.process import Gate
from harness.protocols.kafka.driver import Driver, Token
from harness.protocols.kafka.server import Kafka, keystore
from harness.tls import Authority

pytestmark = [pytest.mark.xdist_group("kafka"), pytest.mark.timeout(400)]

SECRET = "kettle+of%41:fish &"
CLASSES = "org.apache.kafka.common.security.oauthbearer.OAuthBearer"


class Setup:
    """A broker and its identity provider. Their certificates have different issuers."""

    def __init__(self, keycloak: Keycloak, kafka: Kafka, ca: Path, token_ca: Path) -> None:
        self.keycloak, self.kafka, self.ca = keycloak, kafka, ca
        self.target = f"kafka://{kafka.where('TOKEN')}#ca={ca}"
        self.untrusting = f"{self.target}#token-url={keycloak.tls_token_url}#password-env=SECRET"
        self.client = f"{self.untrusting}#token-ca={token_ca}"

    def works(self, token: str, topic: str = "orders") -> bool:
        """Return True if the driver can write with this token."""
        options = {
            "security_protocol": "SASL_SSL",
            "ssl_cafile": str(self.ca),
            "sasl_mechanism": "OAUTHBEARER",
            "sasl_oauth_token_provider": Token(token),
        }
        with Driver() as driver:
            return driver.works(self.kafka.where("TOKEN"), topic, 5, options)


@pytest.fixture(scope="module")
def servers(authority: Authority) -> Iterator[Setup]:
    """Start Keycloak and Kafka."""
    with Authority() as other, Keycloak(other.issue()) as keycloak:
        keycloak.add_client("app", SECRET, audience="kafka")
        keycloak.add_client("brief", SECRET, audience="kafka", lifetime=6)
        keycloak.add_client("stranger", SECRET)
        listener = "listener.name.token.oauthbearer.sasl"
        settings = {
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": keystore(authority.issue(), authority.folder),
            "sasl.enabled.mechanisms": "OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url": keycloak.keys_url,
            "sasl.oauthbearer.expected.issuer": keycloak.issuer,
            "sasl.oauthbearer.expected.audience": "kafka",
            "sasl.oauthbearer.clock.skew.seconds": 0,
            f"{listener}.jaas.config": f"{CLASSES}LoginModule required;",
            f"{listener}.server.callback.handler.class": f"{CLASSES}ValidatorCallbackHandler",
        }
        with Kafka(1, {"PLAIN": "PLAINTEXT", "TOKEN": "SASL_SSL"}, settings) as kafka:
            kafka.create("orders")
            yield Setup(keycloak, kafka, authority.file, other.file)


def test_token_file(servers: Setup, gate: Callable[..., Gate], tmp_path: Path) -> None:
    """A forged signature keeps the gate closed until the file contains a valid token."""
    token, file = servers.keycloak.token("app", SECRET), tmp_path / "token"
    forged = f"{token[:-20]}{'A' * 20}"
    file.write_text(forged)
    extensions = "#extension=logicalCluster=lkc-1#extension=identityPoolId=pool-1"
    started = gate(f"{servers.target}#token-file={file}#topic=orders{extensions}")
    started.wait_output("invalid_token")
    assert not servers.works(forged)
    file.write_text(f"{token}\n")
    assert started.wait().status == 0
    assert servers.works(token)


def test_client_credentials(servers: Setup, ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """The verdict shows whether Keycloak or Kafka has refused."""
    monkeypatch.setenv("SECRET", SECRET)
    assert ask(f"{servers.client}#user=app#scope=email#scope=profile#topic=orders", 30).ready
    for target, cause, words in (
        (f"{servers.client}#user=nobody", "auth-refused", "no token from https://"),
        (f"{servers.client}#user=app#scope=unknown", "auth-refused", "invalid_scope"),
        (f"{servers.client}#user=stranger", "auth-refused", "issuer and audience"),
        (f"{servers.untrusting}#user=app", "tls-untrusted", "#token-ca="),
    ):
        verdict = ask(target, 30)
        assert verdict.cause == cause
        assert words in verdict.seen + verdict.hint
    monkeypatch.setenv("SECRET", "of-nobody")
    assert ask(f"{servers.client}#user=app", 30).cause == "auth-refused"


def test_long_wait(servers: Setup, gate: Callable[..., Gate], ask: Ask, tmp_path: Path) -> None:
    """The gate opens without a refusal, although its first token has expired by then."""
    target = f"{servers.client}#user=brief#topic=late#on-auth-refused=fail"
    started = gate(target, env={"SECRET": SECRET})
    started.wait_output("has no topic late")
    file = tmp_path / "token"
    file.write_text(servers.keycloak.token("brief", SECRET))
    while ask(f"{servers.target}#token-file={file}").cause != "auth-refused":
        time.sleep(0.5)
    assert not servers.works(file.read_text())
    servers.kafka.create("late")
    assert started.wait().status == 0


@pytest.mark.parametrize("text", ["Bearer zq7zq7", '{"access_token": "zq7zq7"}', "zq7zq7", " "])
def test_not_a_token(servers: Setup, ask: Ask, tmp_path: Path, text: str) -> None:
    """The broker refuses a file that contains something other than a token."""
    file = tmp_path / "token"
    file.write_text(text)
    assert ask(f"{servers.target}#token-file={file}").cause == "auth-refused"

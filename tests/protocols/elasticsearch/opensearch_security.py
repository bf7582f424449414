"""Start OpenSearch with its Security plugin: with TLS, logins and permissions.

    with SecuredOpenSearch(authority) as node:
        node.add("app", "tannenwald-17", cluster=["cluster_monitor"])
        node.limit(type="ip", allowed_tries=5)  # limit failed logins; `node.limit()` undoes this

Users log in with a password, with a token from `node.token(user)`, or with a client certificate
whose common name is the user. `node.request` logs in with the administrator's certificate, so it
always works.
"""

import base64
import contextlib
import hmac
import http.client
import json
import shutil
import ssl
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import yaml
from cryptography import x509
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_pem_private_key,
)

from harness.protocols.elasticsearch.server import OpenSearch, installed

if TYPE_CHECKING:
    from harness.tls import Authority

API = "/_plugins/_security/api"
# The key with which the tests sign tokens.
KEY = b"no shorter than what SHA-256 makes of anything"


class SecuredOpenSearch(OpenSearch):
    """An OpenSearch node with the Security plugin. Its certificates come from `authority`."""

    plugins = ("org.opensearch.security.OpenSearchSecurityPlugin",)
    # The plugin selects its own network transports, so the node does not need the usual settings
    # for them.
    own = ()

    def __init__(self, authority: Authority) -> None:
        super().__init__()
        self._authority = authority

    def _jars(self) -> str:
        return f"{super()._jars()}:{installed('opensearch-security')}/*"

    def _configure(self, folder: Path) -> None:
        security = folder / "opensearch-security"
        shutil.copytree(installed("opensearch-security") / "config", security)
        file = security / "config.yml"
        config = yaml.safe_load(file.read_text())
        domains = config["config"]["dynamic"]["authc"]
        for name in ("clientcert_auth_domain", "jwt_auth_domain"):
            domains[name]["http_enabled"] = True
        signing = base64.b64encode(KEY).decode()
        domains["jwt_auth_domain"]["http_authenticator"]["config"]["signing_key"] = signing
        file.write_text(yaml.safe_dump(config))

        certificate = self._authority.issue()
        shutil.copy(self._authority.file, folder / "ca.pem")
        shutil.copy(certificate.chain, folder / "node.pem")
        # Java reads keys only in PKCS #8.
        key = load_pem_private_key(certificate.key.read_bytes(), None)
        raw = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        (folder / "node.key").write_bytes(raw)
        self._administrator = self._authority.client("administrator@example.org")
        certificate_of_admin = x509.load_pem_x509_certificate(
            self._administrator.chain.read_bytes()
        )
        settings: dict[str, object] = {
            "plugins.security.ssl.http.enabled": True,
            "plugins.security.allow_default_init_securityindex": True,
            "plugins.security.unsupported.restapi.allow_securityconfig_modification": True,
            "plugins.security.ssl.transport.enforce_hostname_verification": False,
            "plugins.security.authcz.admin_dn": [certificate_of_admin.subject.rfc4514_string()],
            # The lowest number of rounds that the plugin allows. With the default, each check of a
            # password takes 0.2 s.
            "plugins.security.password.hashing.bcrypt.rounds": 4,
        }
        for layer in ("http", "transport"):
            files = {"pemcert": "node.pem", "pemkey": "node.key", "pemtrustedcas": "ca.pem"}
            for kind, name in files.items():
                settings[f"plugins.security.ssl.{layer}.{kind}_filepath"] = name
        (folder / "opensearch.yml").write_text(yaml.safe_dump(settings))

    def _connection(self) -> http.client.HTTPConnection:
        context = ssl.create_default_context(cafile=str(self._authority.file))
        context.load_cert_chain(self._administrator.chain, self._administrator.key)
        # OpenSearch may block the address from which the tests log in. This connection uses another
        # address.
        return http.client.HTTPSConnection(
            "127.0.0.1", self.port, timeout=30, context=context, source_address=("127.0.0.9", 0)
        )

    def health(self) -> str:
        """Return the cluster's status, or an empty text until the plugin has loaded its
        configuration."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            state = self.request("GET", "/_plugins/_security/health")[1]
            return super().health() if state["status"] == "UP" else ""
        return ""

    def add(
        self,
        user: str,
        password: str,
        *,
        cluster: Sequence[str] = (),
        index: Mapping[str, Sequence[str]] | None = None,
    ) -> None:
        """Create or change a user.

        `cluster` lists the user's permissions for the cluster, and `index` those for each index.
        """
        rights = [
            {"index_patterns": [name], "allowed_actions": list(actions)}
            for name, actions in (index or {}).items()
        ]
        role = {"cluster_permissions": list(cluster), "index_permissions": rights}
        self._put(f"/internalusers/{user}", {"password": password})
        self._put(f"/roles/{user}", role)
        self._put(f"/rolesmapping/{user}", {"users": [user]})

    def token(self, user: str, key: bytes = KEY) -> str:
        """Return a token (JWT) for a user.

        The node accepts it only if it is signed with the default key.
        """
        parts = ({"alg": "HS256", "typ": "JWT"}, {"sub": user})
        signed = b".".join(_in_url(json.dumps(part).encode()) for part in parts)
        signature = hmac.digest(key, signed, "sha256")
        return b".".join((signed, _in_url(signature))).decode()

    def limit(self, **listener: object) -> None:
        """Block users or addresses after too many failed logins.

        Without arguments, remove this limit.
        """
        value = {"tests": listener} if listener else {}
        path = "/config/dynamic/auth_failure_listeners"
        change = {"op": "replace", "path": path, "value": value}
        status, reply = self.request("PATCH", f"{API}/securityconfig", [change])
        assert status == 200, reply

    def _put(self, path: str, body: object) -> None:
        status, reply = self.request("PUT", f"{API}{path}", body)
        assert status in (200, 201), reply


def _in_url(raw: bytes) -> bytes:
    return base64.urlsafe_b64encode(raw).rstrip(b"=")

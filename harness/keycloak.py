"""Keycloak, an identity provider that issues tokens for client credentials (RFC 6749 section 4.4).

    with Keycloak(authority.issue()) as keycloak:    # the certificate is optional
        keycloak.add_client("app", "its-secret", lifetime=5)
        keycloak.token("app", "its-secret")

A start takes many seconds, so share one server, and give each test a client of its own.
"""

import shutil
import signal
import tempfile
from contextlib import ExitStack
from typing import Self

import pytest
import urllib3

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need
from harness.tls import Certificate
from tools.servers import keycloak


class Keycloak:
    """A server with one realm. Its tokens name `issuer`, whichever URL they come from."""

    def __init__(self, certificate: Certificate | None = None) -> None:
        port, tls_port = free_port(), free_port()
        self._url = f"http://127.0.0.1:{port}"
        self.issuer = f"{self._url}/realms/master"
        self.discovery_url = f"{self.issuer}/.well-known/openid-configuration"
        self.keys_url = f"{self.issuer}/protocol/openid-connect/certs"
        self.token_url = f"{self.issuer}/protocol/openid-connect/token"
        self.tls_token_url = self.token_url.replace(self._url, f"https://127.0.0.1:{tls_port}")
        self._options = ["--http-enabled=true", "--http-host=127.0.0.1", f"--http-port={port}"]
        self._options += [f"--hostname={self._url}", "--cache=local"]
        if certificate:
            self._options += [
                f"--https-port={tls_port}",
                f"--https-certificate-file={certificate.chain}",
                f"--https-certificate-key-file={certificate.key}",
            ]

    def __enter__(self) -> Self:
        if not keycloak.database().exists():
            pytest.skip("needs Keycloak (python -m tools.install services)")
        need("java", "default-jre-headless")
        with ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="test-keycloak-"))
            shutil.copytree(keycloak.database(), folder, dirs_exist_ok=True)
            database = f"--db-url=jdbc:h2:file:{folder}/keycloakdb;NON_KEYWORDS=VALUE"
            argv = keycloak.command("start", "--optimized", database, *self._options)
            env = {"JAVA_OPTS": f"{keycloak.JAVA_OPTS} -Djava.io.tmpdir={folder}"}
            self.daemon = stack.enter_context(Daemon(*argv, env=env))
            stack.callback(self.daemon.stop, signal.SIGKILL)
            self.daemon.wait_until(self._is_ready, 240)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def add_client(
        self, name: str, secret: str, *, lifetime: int = 3600, audience: str = ""
    ) -> None:
        """Add a client whose tokens last `lifetime` seconds. The default audience is its name."""
        mapper = {
            "name": "audience",
            "protocol": "openid-connect",
            "protocolMapper": "oidc-audience-mapper",
            "config": {"included.custom.audience": audience or name, "access.token.claim": "true"},
        }
        client = {
            "clientId": name,
            "secret": secret,
            "serviceAccountsEnabled": True,
            "attributes": {"access.token.lifespan": str(lifetime)},
            "protocolMappers": [mapper],
        }
        token = self._grant(
            "password", client_id="admin-cli", username=keycloak.ADMIN, password=keycloak.PASSWORD
        )
        url = f"{self._url}/admin/realms/master/clients"
        headers = {"Authorization": f"Bearer {token}"}
        response = urllib3.request("POST", url, json=client, headers=headers, timeout=60)
        assert response.status == 201, response.data

    def token(self, client: str, secret: str) -> str:
        """Return a new access token of a client."""
        return self._grant("client_credentials", client_id=client, client_secret=secret)

    def _grant(self, kind: str, **fields: str) -> str:
        with urllib3.PoolManager(timeout=60) as pool:
            response = pool.request_encode_body(
                "POST", self.token_url, {"grant_type": kind, **fields}, encode_multipart=False
            )
        assert response.status == 200, response.data
        return str(response.json()["access_token"])

    def _is_ready(self) -> bool:
        if "Listening on" not in self.daemon.log:
            return False
        return urllib3.request("GET", self.discovery_url, retries=False, timeout=60).status == 200

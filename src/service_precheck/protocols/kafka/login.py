"""Connect to the brokers of a target and log in (SASL).

See "SASL Authentication Sequence" in the Kafka protocol guide. The request SaslHandshake names the
login mechanism. Each message of the login then travels in a SaslAuthenticate request. PLAIN is
defined in RFC 4616, and OAUTHBEARER in RFC 7628. The module `net.scram` implements SCRAM.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable
from service_precheck.net import fields
from service_precheck.net.addresses import host_port
from service_precheck.net.attempt import Attempt
from service_precheck.net.scram import Scram
from service_precheck.system.files import read_secret
from service_precheck.targets import credentials, hosts
from service_precheck.targets.security import connect, wants_tls
from service_precheck.targets.target import Target

from . import messages
from .client import Client, ServerError
from .errors import explain
from .messages import Api, ErrorCode
from .options import BEARER, MECHANISMS, Spec


class Connector:
    """Connects to the brokers of a target and logs in.

    `address` is the host and port of the broker that `connect_first` found. `mechanism` is the
    login mechanism, or an empty text until it is known. The constructor raises NotReady if it
    cannot get the password or the token.
    """

    def __init__(self, target: Target, spec: Spec, attempt: Attempt) -> None:
        self._target = target
        self._spec = spec
        self._tls = wants_tls(target)
        path = target.text("token-file")
        self._secret = read_secret(path).strip() if path else credentials.password(target)
        if target.text("token-url"):
            from .oauth import access_token  # noqa: PLC0415 loads h11

            self._secret = access_token(target, attempt, (spec.user, self._secret))
        self.address = target.hosts[0]
        self.mechanism = spec.mechanism

    def connect_first(self, attempt: Attempt) -> Client:
        """Connect to the first of the target's hosts that answers, and load its metadata.

        If the broker requires a login and the target has none, load no metadata. The client's
        `required_login` then lists the mechanisms that the broker accepts.
        """

        def connect_to(host: str, port: int, share: Attempt) -> Client:
            self.address = host, port
            return self.connect(host, port, share, first=True)

        # All brokers have the same accounts, and may lock an account after several failed logins.
        # So do not try another broker after a refused login.
        client = hosts.first(self._target, attempt, connect_to, final=(Cause.AUTH_REFUSED,))
        client.set_deadline(attempt.deadline)
        return client

    def connect(self, host: str, port: int, attempt: Attempt, *, first: bool = False) -> Client:
        """Connect to the broker at an address, and log in."""
        while True:
            client = self._open(host, port, attempt, first)
            try:
                if self._prepare(client, first):
                    return client
            except ServerError as error:
                client.close()
                raise explain(error, self.mechanism) from error
            except BaseException:
                client.close()
                raise
            client.close()

    def _open(self, host: str, port: int, attempt: Attempt, first: bool) -> Client:
        target = self._target
        if not first:
            # #server-name= applies only to the target's own hosts. The certificate of any other
            # broker must contain the name that this broker advertises.
            options = tuple(option for option in target.given if option[0] != "server-name")
            target = Target(target.scheme, host=target.host, port=target.port, given=options)
        listed_by = "" if first else f"broker {host_port(*self.address)}"
        return Client(connect(target, attempt, host, port, tls=self._tls, listed_by=listed_by))

    def _prepare(self, client: Client, first: bool) -> bool:
        """Log in to a broker. If it is the first one, also load its metadata.

        Return False if the broker refused the login mechanism. The broker then closes the
        connection, and the next connection uses another mechanism.
        """
        client.load_versions()
        if self._spec.user or self._spec.mechanism:
            if not self._log_in(client):
                return False
        elif first:
            client.required_login = self._required_login(client)
        if first and not client.required_login:
            client.load_metadata(self._spec.topics)
        return True

    def _required_login(self, client: Client) -> tuple[str, ...]:
        """Return the broker's login mechanisms, or none if it does not require a login.

        To find out, send a SaslHandshake request. Any other request could cause an error in the
        broker's log.
        """
        error, mechanisms = self._handshake(client)
        if error == ErrorCode.ILLEGAL_SASL_STATE:
            return ()
        if error not in (0, ErrorCode.UNSUPPORTED_SASL_MECHANISM):
            raise ServerError(client.peer, Api.SASL_HANDSHAKE, error)
        return mechanisms or ("no mechanism",)

    def _handshake(self, client: Client) -> tuple[int, tuple[str, ...]]:
        """Send the login mechanism in a SaslHandshake request.

        Return an error code and the mechanisms that the broker accepts. A broker that does not
        support SaslHandshake is treated like a broker that does not accept logins.
        """
        if not client.supports(Api.SASL_HANDSHAKE):
            return ErrorCode.ILLEGAL_SASL_STATE, ()
        mechanism = self.mechanism or MECHANISMS[0]
        body = fields.text(mechanism)
        return client.request(Api.SASL_HANDSHAKE, body, messages.read_mechanisms)

    def _log_in(self, client: Client) -> bool:
        """Log in to a broker. Return False if the broker does not accept the login mechanism."""
        error, accepted = self._handshake(client)
        if error == ErrorCode.ILLEGAL_SASL_STATE:
            raise blocked(
                Cause.UNSUPPORTED,
                f"{client.peer} does not accept logins",
                "remove the login, or use the port of a listener with SASL",
            )
        if error == ErrorCode.UNSUPPORTED_SASL_MECHANISM:
            self.mechanism = self._choose_mechanism(client, accepted)
            return False
        if error:
            raise ServerError(client.peer, Api.SASL_HANDSHAKE, error)
        self.mechanism = self.mechanism or MECHANISMS[0]
        known = sorted(name for name in MECHANISMS if name in accepted)
        others = tuple(name for name in known if name != self.mechanism)
        if self._spec.mechanism:
            others = ()
        if self.mechanism == BEARER:
            self._send_token(client)
        elif self.mechanism == "PLAIN":
            self._authenticate(client, f"\0{self._spec.user}\0{self._secret}".encode(), others)
        else:
            scram = Scram(self.mechanism, self._spec.user, self._secret, client.peer)
            challenge = self._authenticate(client, scram.first(), others)
            scram.verify(self._authenticate(client, scram.final(challenge), others))
        return True

    def _send_token(self, client: Client) -> None:
        """Log in with OAUTHBEARER. A reply that is not empty is a refusal."""
        parts = ("n,,", "auth=Bearer " + self._secret, *self._target.texts("extension"), "\x01")
        if self._authenticate(client, "\x01".join(parts).encode(), ()):
            # The broker reports its error after this acknowledgement (RFC 7628 section 3.2.3).
            self._authenticate(client, b"\x01", ())
            raise blocked(Cause.PROTOCOL, f"{client.peer} did not end a refused login")

    def _choose_mechanism(self, client: Client, accepted: tuple[str, ...]) -> str:
        """Return the strongest login mechanism that both the broker and the gate support.

        Raises NotReady (`unsupported`) if there is none.
        """
        listed = printable(", ".join(accepted), 200) or "no mechanism"
        if self.mechanism:
            seen = f"{client.peer} accepts logins by {listed}, not by {self.mechanism}"
            raise blocked(Cause.UNSUPPORTED, seen)
        common = [mechanism for mechanism in MECHANISMS if mechanism in accepted]
        if common and (common[0] != "PLAIN" or self._tls):
            return common[0]
        hint = f"use a listener that accepts one of {', '.join(MECHANISMS)}, or a token ({BEARER})"
        if common:
            hint = "add #tls, or #mechanism=PLAIN to send the password unencrypted"
        raise blocked(Cause.UNSUPPORTED, f"{client.peer} accepts logins by {listed} only", hint)

    def _authenticate(self, client: Client, token: bytes, others: tuple[str, ...]) -> bytes:
        """Send one message of the login, and return the broker's reply.

        If the broker refuses the login, raise a ServerError that lists `others`, the other login
        mechanisms that the broker accepts.
        """
        client.supports(Api.SASL_AUTHENTICATE)
        error, message, reply = client.request(
            Api.SASL_AUTHENTICATE, fields.blob(token), messages.read_token
        )
        if error:
            raise ServerError(client.peer, Api.SASL_AUTHENTICATE, error, message, others)
        return reply

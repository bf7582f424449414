"""Connect to the brokers of a target and log in (SASL).

See "SASL Authentication Sequence" in the Kafka protocol guide. The request SaslHandshake names the
login mechanism. Each message of the login then travels in a SaslAuthenticate request. PLAIN is
defined in RFC 4616, and OAUTHBEARER in RFC 7628. The module `net.scram` implements SCRAM.
"""

from functools import partial

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked, cannot_log_in
from service_precheck.core.secrets import printable
from service_precheck.net import fields
from service_precheck.net.addresses import host_port
from service_precheck.net.attempt import Attempt
from service_precheck.net.scram import Scram
from service_precheck.probing import hosts
from service_precheck.probing.connections import connect
from service_precheck.system.files import read_secret
from service_precheck.targets.options import credentials
from service_precheck.targets.options.security import SERVER_NAME, TOKEN_FILE, wants_tls
from service_precheck.targets.target import Target

from . import messages
from .client import Client
from .messages import Api, ErrorCode
from .options import BEARER, EXTENSION, MECHANISMS, TOKEN_URL, Spec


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
        path = target[TOKEN_FILE]
        self._secret = read_secret(path).strip() if path else credentials.password(target)
        if target[TOKEN_URL]:
            from .oauth import access_token  # noqa: PLC0415 loads h11

            self._secret = access_token(target, attempt, (spec.user, self._secret))
        self.address = target.hosts[0]
        self.mechanism = spec.mechanism

    def connect_first(self, attempt: Attempt) -> Client:
        """Connect to the first of the target's hosts that answers, and load its metadata.

        If the broker requires credentials and the target has none, load no metadata. The client's
        `required_login` then lists the mechanisms that the broker accepts.
        """

        def connect_to(host: str, port: int, share: Attempt) -> Client:
            self.address = host, port
            return self.connect(host, port, share, first=True)

        # All brokers have the same accounts, and may lock an account after several failed logins.
        # So do not try another broker after a refused login.
        client = next(hosts.each(self._target, attempt, connect_to, final=(Cause.AUTH_REFUSED,)))
        client.stream.deadline = attempt.deadline
        return client

    def connect(self, host: str, port: int, attempt: Attempt, *, first: bool = False) -> Client:
        """Connect to the broker at an address, and log in. From the `first`, load the metadata."""
        target, listed_by = self._target, ""
        if not first:
            # #server-name= applies only to the target's own hosts. The certificate of any other
            # broker must contain the name that this broker advertises.
            target, listed_by = target.without(SERVER_NAME), f"broker {host_port(*self.address)}"
        while True:
            stream = connect(target, attempt, host, port, tls=self._tls, listed_by=listed_by)
            with stream.closing_on_error():
                client = Client(stream)
                client.load_versions()
                if self._spec.user or self._spec.mechanism:
                    if not self._log_in(client):
                        # The broker closes this connection. The next one uses another mechanism.
                        stream.close()
                        continue
                elif first:
                    client.required_login = self._required_login(client)
                if first and not client.required_login:
                    client.load_metadata(self._spec.topics)
                return client

    def _required_login(self, client: Client) -> tuple[str, ...]:
        """Return the broker's login mechanisms, or none if it does not require a login."""
        # Any other request could cause an error in the broker's log.
        error, mechanisms = self._handshake(client)
        return () if error == ErrorCode.ILLEGAL_SASL_STATE else mechanisms or ("no mechanism",)

    def _handshake(self, client: Client) -> tuple[int, tuple[str, ...]]:
        """Propose the login mechanism. Return an error code, and the broker's mechanisms.

        The code is 0, UNSUPPORTED_SASL_MECHANISM, or ILLEGAL_SASL_STATE if it accepts no logins.
        """
        if not client.supports(Api.SASL_HANDSHAKE):
            return ErrorCode.ILLEGAL_SASL_STATE, ()
        body = fields.text(self.mechanism or MECHANISMS[0])
        error, mechanisms = client.request(Api.SASL_HANDSHAKE, body, messages.read_mechanisms)
        if error not in (0, ErrorCode.UNSUPPORTED_SASL_MECHANISM, ErrorCode.ILLEGAL_SASL_STATE):
            raise client.failure(Api.SASL_HANDSHAKE, error)
        return error, mechanisms

    def _log_in(self, client: Client) -> bool:
        """Log in to a broker. Return False if the broker does not accept the login mechanism."""
        error, accepted = self._handshake(client)
        if error == ErrorCode.ILLEGAL_SASL_STATE:
            hint = (
                "use the port of a listener with SASL, or remove the credentials, which then stay "
                "unchecked"
            )
            raise blocked(Cause.UNSUPPORTED, f"{client.peer} does not accept logins", hint)
        if error:
            self.mechanism = self._choose_mechanism(client, accepted)
            return False
        self.mechanism = self.mechanism or MECHANISMS[0]
        send = partial(_authenticate, client, self._refusal_hint(accepted))
        if self.mechanism == BEARER:
            parts = ("n,,", "auth=Bearer " + self._secret, *self._target[EXTENSION], "\x01")
            if send("\x01".join(parts).encode()):
                # Any reply is a refusal. Its error follows our acknowledgement (RFC 7628 section
                # 3.2.3).
                send(b"\x01")
                raise blocked(Cause.PROTOCOL, f"{client.peer} did not end a refused login")
        elif self.mechanism == "PLAIN":
            send(f"\0{self._spec.user}\0{self._secret}".encode())
        else:
            scram = Scram(self.mechanism, self._spec.user, self._secret, client.peer)
            scram.verify(send(scram.final(send(scram.first()))))
        return True

    def _refusal_hint(self, accepted: tuple[str, ...]) -> str:
        if self.mechanism == BEARER:
            return "check the token's expiry, issuer and audience; the broker logs the reason"
        others = [
            name for name in sorted(MECHANISMS) if name in accepted and name != self.mechanism
        ]
        if self._spec.mechanism or not others:
            return ""
        options = " or ".join(f"#mechanism={name}" for name in others)
        return f"if the account is for another mechanism, add {options}"

    def _choose_mechanism(self, client: Client, accepted: tuple[str, ...]) -> str:
        """Return the strongest login mechanism that both the broker and the gate support."""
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
        raise cannot_log_in(f"{client.peer} accepts logins by {listed} only", hint)


def _authenticate(client: Client, refusal_hint: str, token: bytes) -> bytes:
    """Send one message of the login, and return the broker's reply."""
    api = Api.SASL_AUTHENTICATE
    client.supports(api)
    error, message, reply = client.request(api, fields.blob(token), messages.read_token)
    if error:
        raise client.failure(api, error, message, refusal_hint)
    return reply

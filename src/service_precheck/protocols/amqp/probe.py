"""AMQP 0-9-1 (RabbitMQ): does the broker accept the login, open the vhost, and have the queues?

See sections 2.2.4 (handshake) and 2.3.5 (frames) of the AMQP 0-9-1 specification, and its reference
of methods. The probe also uses RabbitMQ's extensions `authentication_failure_close` and
`connection.blocked`.

Without credentials, the probe reads Connection.Start and disconnects. With credentials, it logs in,
opens the vhost, sends a passive Declare for each queue and exchange, and ends the connection with
Connection.Close. A broker with only AMQP 1.0 replies with its header, and receives nothing more.

**Vhosts.** If the path has several parts, and the broker has no vhost with this whole name, the
probe connects again for the first part. The broker logs each missing vhost as an error, so the next
attempt starts with the one that exists.

**Alarms.** When memory or disk space runs low, RabbitMQ stops reading from publishers, and reports
the alarm only to them. So the probe starts to publish a message just before it closes the
connection. It never sends the content of that message, so nothing is published. If there is an
alarm, the broker sends Connection.Blocked instead of the reply to Connection.Close.

RabbitMQ reads nothing from a blocked connection, so it does not notice when the client closes it.
It notices only when it fails to send a heartbeat. That is why the probe requests a short heartbeat
interval. A gate that waits for the end of an alarm keeps using the blocked connection. When the
alarm ends, the reply to Connection.Close arrives there.

LavinMQ closes the channel instead, first if the user may not publish to the default exchange, and
otherwise if its disk is full. So a user without that permission cannot find out about an alarm.
"""

from contextlib import suppress

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.net.stream import Stream
from service_precheck.probing.connections import connect, try_tls_files
from service_precheck.targets.options import credentials
from service_precheck.targets.options.security import NO_LOGIN, USER_ALONE
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import messages, options
from .client import CHANNEL, Client, ServerError
from .errors import explain, explain_channel
from .messages import Broker
from .options import ALARMS, EXCHANGE, QUEUE

CONNECTION_CLOSE = messages.method(
    0, messages.CLOSE, messages.number(200, 2), messages.short("done"), bytes(4)
)
# If the verdict is already known, wait this many seconds for the reply to CONNECTION_CLOSE.
CLOSE_TIMEOUT_SECONDS = 0.2
# Keep the connection open for this many seconds after the broker's reply to CONNECTION_CLOSE.
# RabbitMQ logs an error if a connection ends while it closes the channel. That happened once in
# 2,000 attempts without a pause, and never in 4,000 attempts with a pause of a millisecond.
LINGER_SECONDS = 0.002
_LOW_DISK = "low on disk space"


class _LastTry:
    """The vhost that the probe has tried last."""

    vhost = ""


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the broker accepts the login and has the vhost, queues and exchanges."""
    try_tls_files(target, attempt)
    password = credentials.password(target)
    if isinstance(attempt.kept, Stream):
        _wait_for_alarm(attempt.kept, attempt)
    last_try, missing = attempt.state(_LastTry), []
    for vhost in sorted(options.possible_vhosts(target), key=lambda name: name != last_try.vhost):
        last_try.vhost = vhost
        try:
            with connect(target, attempt) as connection:
                return _check(target, Client(connection), password, vhost)
        except ServerError as error:
            failure = explain(error, target.login_user)
            if failure.verdict.cause is not Cause.MISSING_OBJECT:
                raise failure from error
            missing.append(failure.verdict)
    last_try.vhost = ""
    raise NotReady(missing[0].replace(seen="; ".join(sorted({found.seen for found in missing}))))


def _wait_for_alarm(connection: Stream, attempt: Attempt) -> None:
    """Wait on the connection that an alarm has blocked. If it lasts, raise its error again."""
    with connection.resume(attempt):
        try:
            Client(connection).expect(messages.CLOSE_OK)
        except ServerError:
            # A new connection will show why the broker closed this one.
            return
        except NotReady as error:
            if error.verdict.cause == Cause.NO_REPLY:
                raise connection.keep(connection.obstacle or error) from error


def _check(target: Target, client: Client, password: str, vhost: str) -> Verdict:
    name, port, user = target.scheme.name, target.scheme.port, target.login_user
    hint = f"check the port: {name}:// usually uses {port}; if it is right, the broker may be stuck"
    with amending(Cause.NO_REPLY, when=target.port != port, hint=hint):
        broker = client.start()
    if broker is None:
        return _verdict_on_version_1(target, client.peer)
    if options.is_external(target):
        client.log_in(broker, "EXTERNAL", b"")
    elif user and not password:
        seen = f"{client.peer} requires a password for {user}"
        raise blocked(Cause.AUTH_REFUSED, seen, USER_ALONE.correction)
    elif user:
        client.log_in(broker, "PLAIN", messages.raw(f"\0{user}\0{password}"))
    else:
        return requires_login(
            f"{client.peer} ({broker.name}) answers and requires authentication ({NO_LOGIN})"
        )
    client.send(messages.method(0, messages.OPEN, messages.short(vhost), bytes(2)))
    client.expect(messages.OPEN_OK)
    user = user or "the certificate's user"
    opened = f"{client.peer} ({broker.name}) opens vhost {vhost} for {user}"
    proofs = [opened]
    try:
        for kind in (QUEUE, EXCHANGE):
            proofs += [_find(client, kind.name, name, opened) for name in target[kind]]
    except NotReady, ServerError:
        _close_quietly(client)
        raise
    alarm = _leave(client, broker)
    if not (target[ALARMS] or (alarm and target.expects_writes)):
        if alarm:
            proofs.append(f"publishers are blocked: {alarm}")
        return Verdict(None, ", ".join(proofs), read_only=bool(alarm))
    if alarm is None:
        seen = f"{opened} but cannot report whether an alarm is active"
        hint = "remove #alarms; with LavinMQ, you can instead let the user use the default exchange"
        raise blocked(Cause.UNSUPPORTED, seen, hint)
    if alarm:
        seen = f"{opened} but blocks publishers: {alarm}"
        hint = "free the broker's memory or disk space (RabbitMQ: `rabbitmq-diagnostics alarms`)"
        raise client.stream.keep(NotReady(Verdict(Cause.ALARM, seen, hint, client_may_fix=True)))
    return ready(", ".join([*proofs, "no alarm"]))


def _verdict_on_version_1(target: Target, peer: str) -> Verdict:
    """Return ready with a warning, unless an option needs more than the broker's header."""
    seen = f"{peer} answers in AMQP 1.0, which the gate does not implement"
    if target.needs_login:
        hint = "remove the options that need a login; the gate then checks only that it answers"
        raise blocked(Cause.UNSUPPORTED, seen, hint)
    warning = "with AMQP 1.0, the gate checks only that the broker answers, and not the login"
    verdict = Verdict(None, seen, warning=warning)
    if target.login_user or options.is_external(target):
        return verdict.replace(login_unchecked=True, login_reason=seen)
    return verdict


def _find(client: Client, kind: str, name: str, opened: str) -> str:
    """Return a description of a queue or an exchange. Raises NotReady if it does not exist."""
    client.open_channel()
    declare, declared = messages.QUEUE_DECLARE, messages.QUEUE_DECLARE_OK
    arguments = messages.short(name)
    if kind == "exchange":
        declare, declared = messages.EXCHANGE_DECLARE, messages.EXCHANGE_DECLARE_OK
        # A passive Declare must contain the type of the exchange, but the broker ignores it.
        arguments += messages.short("direct")
    arguments += messages.PASSIVE + messages.table({})
    client.send(messages.method(CHANNEL, declare, bytes(2), arguments))
    limit = client.stream.attempt.limit()
    silent = f"{opened} but did not answer the request for {kind} {name} within {limit}"
    # The broker asks the queue's own node, but it looks up an exchange itself.
    hint = "the queue's node may be down or cut off: run `rabbitmqctl cluster_status`"
    with amending(Cause.NO_REPLY, seen=silent, hint=hint if kind == "queue" else ""):
        method, fields = client.expect(declared, messages.CHANNEL_CLOSE)
    if method == messages.CHANNEL_CLOSE:
        client.confirm_channel_close()
        error = ServerError(fields)
        if error.code == messages.RESOURCE_LOCKED:
            return f"{kind} {name} exists but is exclusive to another connection"
        raise explain_channel(error)
    if kind == "exchange":
        return f"exchange {name} exists"
    fields.short()
    return f"queue {name} exists (messages: {fields.number(4)}, consumers: {fields.number(4)})"


def _leave(client: Client, broker: Broker) -> str | None:
    """Close the AMQP connection, and return the broker's reason for an alarm.

    Return "" without an alarm, and None if the broker does not report alarms to this user.
    """
    if messages.REPORTS_ALARMS not in broker.capabilities:
        client.send(CONNECTION_CLOSE)
        client.expect(messages.CLOSE_OK)
        return None
    client.open_channel()
    arguments = bytes(2), messages.short(""), messages.short(""), bytes(1)
    publish = messages.method(CHANNEL, messages.PUBLISH, *arguments)
    client.send(publish, messages.content_header(CHANNEL, 1), CONNECTION_CLOSE)
    method, fields = client.expect(messages.CLOSE_OK, messages.BLOCKED, messages.CHANNEL_CLOSE)
    if method == messages.CHANNEL_CLOSE:
        refusal = ServerError(fields)
        if _LOW_DISK in refusal.text:
            # The reply to Connection.Close stays unread, so `_wait_for_alarm` returns at once.
            return _LOW_DISK
        client.expect(messages.CLOSE_OK)
        return None
    if method == messages.BLOCKED:
        return printable(fields.short(), 200) or "the broker gives no reason"
    client.stream.hurry(LINGER_SECONDS)
    with suppress(NotReady):
        client.stream.read_some()
    return ""


def _close_quietly(client: Client) -> None:
    """Close the AMQP connection. Ignore any error, because the verdict is already known."""
    client.stream.hurry(CLOSE_TIMEOUT_SECONDS)
    with suppress(NotReady, ServerError):
        client.send(CONNECTION_CLOSE)
        client.expect(messages.CLOSE_OK)


_AMQP = Scheme(
    "amqp",
    Form.URL,
    probe,
    proves=(
        "a broker answers; if the gate can log in, it accepts the credentials, opens the vhost, "
        "and has the queues and exchanges that you name"
    ),
    not_proves="that the user may publish or consume",
    example="amqp://shop@rabbitmq/orders#password-file=/secrets/mq#queue=new",
    cost="one connection, one channel, and three lines in the broker's log",
    logins=("PLAIN",),
    causes=(
        Cause.ALARM,
        Cause.AUTH_REFUSED,
        Cause.FORBIDDEN,
        Cause.MISSING_OBJECT,
        Cause.NOT_READY,
        Cause.OVERLOADED,
        Cause.UNSUPPORTED,
    ),
    gone=(*NOBODY, Cause.MISSING_OBJECT),
    objects=(QUEUE, EXCHANGE),
    options=options.OPTIONS,
    needs_login=options.NEED_LOGIN,
    query=options.QUERY,
    port=default_port("amqp"),
    check=options.check,
    follow=options.follow,
    notes=options.notes,
    common_name=True,
    databases=True,
    token_as_user=False,
)
SCHEMES = (
    _AMQP,
    _AMQP.over_tls(
        "amqps",
        "amqps://mq#mechanism=external#cert=/tls/tls.crt#key=/tls/tls.key",
        options.TLS_ONLY,
        logins=("PLAIN", "EXTERNAL"),
        port=default_port("amqps"),
    ),
)

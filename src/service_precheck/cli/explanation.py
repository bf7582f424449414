"""Describe what a target means, for `precheck explain`.

All facts come from the code that the gate uses: the parser, the scheme's table, the schedule, and
the resolver's plan for a name.
"""

import os
from collections.abc import Iterable, Iterator

from service_precheck.auto.plan import Step
from service_precheck.auto.planning.found_targets import Discovery, settings_behind
from service_precheck.auto.probes.procedure import plan_of
from service_precheck.core.causes import WRITE_CAUSES, Cause
from service_precheck.core.errors import InvalidInput, NotReady
from service_precheck.core.text import counted, seconds
from service_precheck.discovery.servers.search import is_loopback
from service_precheck.engine import schedule
from service_precheck.net.addresses import is_address
from service_precheck.net.dns.config import DNS_PORT, Config, Files
from service_precheck.net.dns.plan import Candidate, Frequency, plan
from service_precheck.net.dns.resolver import SWEEP_INTERVAL_SECONDS
from service_precheck.protocols.mongodb.seedlist import refuse_ambiguous
from service_precheck.targets.auto import LOGIN
from service_precheck.targets.common_options import ATTEMPT_TIMEOUT, INTERVAL
from service_precheck.targets.groups import GROUP_OPTIONS, Group, GroupKind, Node, leaves
from service_precheck.targets.option import AnyOption
from service_precheck.targets.options.dns import ABSOLUTE, SERVER, TYPE
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.options.readiness import SRV
from service_precheck.targets.options.security import UNIX_SOCKET
from service_precheck.targets.query import masked_query
from service_precheck.targets.requirements import Must
from service_precheck.targets.target import NOBODY, Target
from service_precheck.targets.values import write_duration
from service_precheck.targets.waivers import Waiver

# Show the delay between two attempts after these waiting times, in seconds.
SAMPLE_SECONDS = (10.0, 60.0, 600.0, 3600.0)
FREQUENCIES = {
    Frequency.EACH: "in every lookup",
    Frequency.FOURTH: "in every fourth lookup",
    Frequency.SWEEP: f"in the first lookup, then every {seconds(SWEEP_INTERVAL_SECONDS)}",
}
LABEL_COLUMNS = 16


def explained(node: Node, files: Files) -> Iterator[str]:
    """Yield the lines about a target, or about a group and its members."""
    if isinstance(node, Target):
        yield from _target(node, files)
        return
    yield str(node)
    yield _line("ready when", _condition(node))
    if node.kind is GroupKind.NOT:
        yield from _absence(node)
    yield from _lines("options", filter(None, (_given(option, node) for option in GROUP_OPTIONS)))
    for member in node.members:
        yield ""
        yield from (f"    {line}" if line else "" for line in explained(member, files))


def explained_auto(
    auto: Target, found: Discovery, errors: list[InvalidInput], advice: str
) -> Iterator[str]:
    """Yield the lines about the servers that `auto` has found, or else the `advice`."""
    yield str(auto)
    for node in found.targets:
        yield _line("found", node.name if isinstance(node, Target) else node.with_member_names())
        yield _line("", f"in {', '.join(settings_behind(node))}")
        yield from _lines("note", (note for target in leaves(node) for note in target.notes))
        if not next(leaves(node)).expects_writes:
            yield _line("note", "it seems to be a replica, so it need not take writes")
        if all(is_loopback(target.host) for target in leaves(node)):
            yield _line("note", "if nothing listens at localhost, the gate may go on without it")
        yield from _withheld(next(leaves(node)))
        yield from _plan(node)
    if not found.targets:
        yield _line("found", f"nothing; {advice}")
    for name, reason in found.skipped.items():
        yield _line("skipped", f"{name}: {reason}")
    if found.service_links:
        yield _line("skipped", f"{counted(found.service_links, 'variable')} of service links")
    yield from _lines("error", (f"the gate exits with status 2: {e.problem}" for e in errors))
    if auto[LOGIN]:
        yield _line("ready proves", "each server accepts the login that is shown, and takes writes")
    else:
        yield _line("ready proves", "each server answers, and does not report that it is read-only")
    yield from _options(auto)


def _plan(node: Node) -> Iterator[str]:
    """Yield the steps of an attempt, what the server must do, and when the gate goes on anyway."""
    targets = list(leaves(node))
    steps = {step for target in targets for step in plan_of(target).steps}
    first = targets[0]
    is_written_in_full = not (first.found_in or first.settings or plan_of(first).is_written_port)
    if not is_written_in_full:
        yield from _lines("attempt", (step for step in Step if step in steps))
    required = {must for target in targets for must in target.must if _can_fail(target, must)}
    yield from _lines("server must", (must for must in Must if must in required))
    waivers = (waiver for target in targets for waiver in target.waivers if _fits(target, waiver))
    yield from _lines("goes on after", dict.fromkeys(map(_waiver, waivers)))


def _can_fail(target: Target, must: Must) -> bool:
    """Return False for the question about writes, if a probe has no way to ask it."""
    asks_about_writes = any(cause in WRITE_CAUSES for cause in target.scheme.causes)
    return asks_about_writes or must is not Must.TAKE_WRITES


def _fits(target: Target, waiver: Waiver) -> bool:
    """Return False if a probe never reports the causes of a waiver."""
    causes = (*target.scheme.causes, *NOBODY, Cause.NO_REPLY, Cause.LOCAL)
    possible = (cause for cause in causes if target.expects_writes or cause not in WRITE_CAUSES)
    return any(cause in waiver.causes for cause in possible)


def _waiver(waiver: Waiver) -> str:
    return f"{seconds(waiver.seconds)}: {waiver.reason}"


def _withheld(target: Target) -> Iterator[str]:
    """Yield the warning about a login, if it does not depend on the server."""
    no_login = plan_of(target).no_login
    if no_login and no_login.is_certain:
        yield _line("warning", no_login.warning)


def _condition(group: Group) -> str:
    """Return the condition for a group to be ready. The text follows the words "ready when"."""
    count = len(group.members)
    if group.kind is GroupKind.NOT:
        return "its member is gone. Until this is proven, the gate keeps waiting"
    if group.need == count:
        return "its member is ready" if count == 1 else f"all {count} members are ready"
    if group.need == 1:
        return f"one of its {count} members is ready"
    return f"{group.need} of its {count} members are ready"


def _absence(group: Group) -> Iterator[str]:
    """Yield what proves that the member of a `not` group is gone, and what this does not prove."""
    causes = dict.fromkeys(cause for leaf in leaves(group) for cause in _proofs(leaf))
    which = "the cause" if len(causes) == 1 else "one of the causes"
    yield _line("proof", f"an attempt ends with {which} {', '.join(causes)}")
    if Cause.REFUSED in causes:
        reason = "a Service also refuses connections while its pods are not ready"
        yield _line("does not prove", f"that the server has stopped: {reason}")
        yield _line("", "before you start a new primary, wait for not(kube://pod/NAME)")


def _proofs(target: Target) -> tuple[str, ...]:
    """Return the causes that prove that a target is gone."""
    if target.scheme.databases and not target.looks_inside:
        # A missing vhost, primary or replica set has this cause too, but it proves nothing.
        return tuple(cause for cause in target.gone if cause != Cause.MISSING_OBJECT)
    return target.gone


def _line(label: str, text: str) -> str:
    return f"  {label:{LABEL_COLUMNS}}{text}"


def _lines(label: str, texts: Iterable[str]) -> Iterator[str]:
    """Yield a line for each text. Only the first has the label."""
    return (_line("" if number else label, text) for number, text in enumerate(texts))


def _target(target: Target, files: Files) -> Iterator[str]:
    scheme = target.scheme
    yield str(target)
    if target.unusable:
        yield _line("warning", f"{target.unusable.problem},")
        yield _line("", "so the gate does not wait for this target")
        yield _line("hint", target.unusable.correction)
        return
    yield _line("parts", ", ".join(_parts(target)))
    planned = plan_of(target)
    if target.settings:
        yield _line("variables", ", ".join(target.settings))
    if names := ", ".join(planned.inherited_from):
        yield _line("note", f"it must also take writes, as auto demands for {names}")
    if not (planned.logs_in or planned.is_written_port):
        yield _line("ready proves", "the server answers; the gate sends no credentials")
        yield from _withheld(target)
        yield from _schedule(target)
        return
    if planned.is_written_port:
        yield _line("ready proves", "the server answers, and does not report that it is starting")
        yield _line("does not prove", "that it accepts a login; tcp:// checks only the port")
    else:
        yield from _proof(target)
    if target.procedure:
        yield from _plan(target)
    yield from _options(target)
    yield from _schedule(target)
    if scheme.name == "mongodb" and target[SRV]:
        yield from _seedlist(target.host, files.config())
    elif not target.has(PROXY) and not target.has(UNIX_SOCKET):
        for host in dict(target.hosts) or ([target.host] if target.host else ()):
            if not is_address(host):
                yield from _names(target, host, files)


def _proof(target: Target) -> Iterator[str]:
    """Yield what a ready verdict proves, and what it does not."""
    scheme = target.scheme
    # Both texts describe the scheme. An option can weaken or reverse them, as #insecure and #absent
    # do.
    scope = "by default: " if target.given or target.query else ""
    yield _line("ready proves", f"{scope}{scheme.proves}")
    yield _line("does not prove", f"{scope}{scheme.not_proves}")
    if scope:
        yield _line("note", "your options take precedence over these defaults")


def _parts(target: Target) -> Iterator[str]:
    """Yield the parts of a target without its secrets."""
    yield f"scheme {target.scheme.name}"
    user = "***" if target.user_may_be_token() else target.user
    if target.password:
        yield f"user {user} with a password" if user else "a password without a user"
    elif user:
        yield f"user {user}"
    if len(target.hosts) > 1:
        yield f"hosts {target.where()}"
    elif target.host:
        yield f"{'address' if is_address(target.host) else 'name'} {target.host}"
    if target.port is not None and len(target.hosts) < 2:
        yield f"port {target.port}"
    if target.path:
        yield f"path {target.path}"
    if target.query:
        yield f"query {masked_query(target.query, target.scheme.query)}"


def _options(target: Target) -> Iterator[str]:
    """Yield the options that have a value, then the names of the others."""
    is_port = plan_of(target).is_written_port
    options = (() if is_port else target.scheme.options) + target.scheme.common
    texts = {option.name: _given(option, target) or _default(option, target) for option in options}
    yield from _lines("options", filter(None, texts.values()))
    if unset := [name for name, text in texts.items() if not text]:
        yield _line("other options", ", ".join(unset))


def _given(option: AnyOption, node: Node) -> str:
    """Return an option with the values that the user gave, or ""."""
    values = [value for name, value in node.given if name == option.name]
    shown = "***" if option.secret else ", ".join(map(option.shown, values))
    return f"{option.name}={shown}: {option.meaning}" if values else ""


def _default(option: AnyOption, target: Target) -> str:
    is_limit = option is ATTEMPT_TIMEOUT
    value = write_duration(target.scheme.attempt_timeout) if is_limit else option.default_text()
    return "" if value in ("", "false") else f"{option.name}={value} (default): {option.meaning}"


def _schedule(target: Target) -> Iterator[str]:
    if target.scheme.watch is not None:
        yield _line("watch", "the server reports changes; without a watch, the schedule applies")
    if interval := target[INTERVAL]:
        pause = max(interval, target.scheme.min_interval, schedule.MIN_INTERVAL_SECONDS)
        yield _line("schedule", f"at once, and again after each pause of {_time(pause)}")
        return
    first, latest = _delay(target, 0.0, 1, draw=0.0), _delay(target, 0.0, 1, draw=1.0)
    delays = ", ".join(
        f"{_time(_delay(target, moment, 2, draw=0.0))} after {_time(moment)}"
        for moment in SAMPLE_SECONDS
    )
    yield _line("schedule", f"at once, and again after {_time(first)} to {_time(latest)}")
    yield _line("", f"then with increasing delays: {delays}")
    in_five_minutes, in_an_hour = _attempts(target, 300.0), _attempts(target, 3600.0)
    yield _line("", f"about {in_five_minutes} attempts in five minutes, {in_an_hour} in an hour")


def _time(duration: float) -> str:
    return f"{duration * 1000:g} ms" if duration < 1 else seconds(duration)


def _delay(target: Target, waited: float, attempts: int, *, draw: float) -> float:
    """Return the delay while a name does not exist, or while a quick server is not ready."""
    if target.scheme.name == "dns":
        min_delay = schedule.MIN_UNREACHED_DELAY_SECONDS
        return schedule.next_wait(waited, attempts, min_delay, draw, name_is_missing=True)
    min_delay = schedule.min_server_delay(target.scheme.min_interval)
    return schedule.next_wait(waited, attempts, min_delay, draw)


def _attempts(target: Target, span: float) -> int:
    """Return the number of attempts in `span` seconds if each of them ends at once."""
    now, count = 0.0, 0
    while now < span:
        count += 1
        now += _delay(target, now, count, draw=0.5)
    return count


def _names(target: Target, host: str, files: Files) -> Iterator[str]:
    """Yield the names that the gate tries for a host, in order, and the DNS servers."""
    server = target[SERVER] if target.has(SERVER) else None
    listed = files.addresses(host, own_pod=target.scheme.name != "dns")
    if not server and not target.has(TYPE) and listed:
        # Without a hosts file, only localhost has a fixed address.
        has_file = files.hosts_path != os.devnull
        source = f"according to {files.hosts_path}" if has_file else "by definition"
        found = f"{host} is {', '.join(listed)} {source}"
        yield _line("name", f"{found}, so the gate sends no DNS query")
        return
    config = Config((server,)) if server else files.config()
    candidates = plan(host, config, target.is_set(ABSOLUTE))
    width = max(len(candidate.name) for candidate in candidates)
    rows = (f"{candidate.name:{width}}  {FREQUENCIES[candidate.when]}" for candidate in candidates)
    yield from _lines("names", (f"{place}. {row}" for place, row in enumerate(rows, 1)))
    for candidate in candidates:
        if candidate.service:
            yield from _ambiguity(candidate, config)
            if foreign := [other.name for other in candidates if other.is_foreign]:
                yield _line("", "but the gate trusts the search domains outside the cluster,")
                yield _line(
                    "", f"so it accepts {' or '.join(foreign)} and sends the credentials there"
                )
    servers = ", then ".join(
        address if port == DNS_PORT else f"{address} port {port}"
        for address, port in config.servers
    )
    search = f"; search {' '.join(config.search)}; ndots {config.ndots}" if config.search else ""
    source = "#server" if server else f"{config.note or files.resolv_path}{search}"
    yield _line("DNS servers", f"{servers} ({source})")


def _seedlist(host: str, config: Config) -> Iterator[str]:
    """Yield the SRV record that lists MongoDB's hosts, or why the gate does not look it up."""
    try:
        refuse_ambiguous(host, config)
    except NotReady as error:
        yield from _lines("ambiguous", (f"{error.verdict.seen};", error.verdict.hint))
    else:
        yield _line("name", f"the SRV record _mongodb._tcp.{host}, without the search list")


def _ambiguity(candidate: Candidate, config: Config) -> Iterator[str]:
    """Yield the lines about a name outside the cluster that a Service or a pod could have, too."""
    namespace = candidate.service.split(".")[-2]
    outside = f"an address for {candidate.name} outside the cluster"
    if namespace == config.namespace:
        yield _line("ambiguous", f"the gate does not accept {outside},")
        yield _line("", "because the pod's own namespace could contain this name")
    else:
        yield _line("ambiguous", f"the gate accepts {outside}")
        yield _line("", f"only if DNS reports that there is no namespace {namespace};")
        yield _line("", "even then, it sends no credentials to a public address")
    yield _line("", f"write {candidate.service} for the server in the cluster,")
    yield _line("", f"or {candidate.name}. for the one outside")

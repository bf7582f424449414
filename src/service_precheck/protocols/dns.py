"""DNS: does a name have an address, or another record?

A bare name, such as `redis`, is a `dns:` target, too. See RFC 1035, and RFC 2782 for SRV records.
For most names in a cluster, an attempt sends only one query (see `net.dns.plan`). The DNS server
usually answers it from its cache.
"""

from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.addresses import is_address, one_spelling
from service_precheck.net.attempt import Attempt
from service_precheck.net.dns import message
from service_precheck.net.dns.replicas import confirmations
from service_precheck.net.dns.resolver import Found
from service_precheck.targets.option import Option
from service_precheck.targets.options.dns import ABSOLUTE, SERVER, TYPE
from service_precheck.targets.options.readiness import MIN
from service_precheck.targets.target import Form, Scheme, Target
from service_precheck.targets.values import TEXT, choice

_OWN_NAME_HINT = (
    "this is the pod's own name; DNS has it before the pod is ready only if the headless Service "
    "has publishNotReadyAddresses: true"
)


EXPECT = Option("expect", TEXT, "a value that the name must have, such as an address", many=True)
WILDCARD = Option(
    "wildcard", choice("ok"), "accept an answer from a wildcard in a search domain", ""
)
_OPTIONS = (
    TYPE,
    MIN.replace(
        meaning="the minimum number of different values that the name must have", default=1
    ),
    EXPECT,
    WILDCARD,
    SERVER,
    ABSOLUTE,
)


def check(target: Target) -> Iterator[InvalidInput]:
    """Reject a value in `expect` that no record can have: `not(...)` would always be ready."""
    record = target[TYPE]
    for text in target[EXPECT] if record != "TXT" else ():
        subject, words = f"#expect={text} is not", text.split(" ")
        if "," in text:
            options = "".join(f"#expect={value.strip()}" for value in text.split(","))
            yield InvalidInput(f"{subject} one value", f"write {options}")
        elif "|" in text:
            yield InvalidInput(f"{subject} one value", "write one target for each, in any(...)")
        elif record == "SRV":
            if len(words) != 4 or not all(word.isdecimal() for word in words[:3]):
                yield InvalidInput(f"{subject} an SRV record", "write PRIORITY WEIGHT PORT TARGET")
        elif is_address(text):
            needed = "AAAA" if ":" in text else "A"
            if record not in ("", needed):
                yield InvalidInput(f"{subject} a value of #type={record}", f"write #type={needed}")
        elif record in ("", "A", "AAAA"):
            advice = "write one like 10.0.0.1, or use #type=CNAME for an alias"
            yield InvalidInput(f"{subject} an IP address", advice)


class _Seen:
    """Whether the name has had other values than the expected ones since it was last ready."""

    had_other_values = False


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the name has at least `min` values, including every value in `expect`."""
    try:
        verdict = _check_values(target, attempt)
        if attempt.state(_Seen).had_other_values:
            # Another DNS replica may still have the old values in its cache.
            for _ in confirmations(attempt.deadline):
                _check_values(target, attempt)
    except NotReady as error:
        if error.verdict.cause in (Cause.TOO_FEW, Cause.MISSING_OBJECT):
            attempt.state(_Seen).had_other_values = True
        if _is_own_name(target, attempt) and not error.verdict.hint:
            raise NotReady(error.verdict.replace(hint=_OWN_NAME_HINT)) from None
        raise
    attempt.state(_Seen).had_other_values = False
    return verdict


def _is_own_name(target: Target, attempt: Attempt) -> bool:
    """Return True if the target is the pod's name in DNS, with or without its last parts."""
    own_name, name = attempt.resolver.files.hosts().own_name, target.host.rstrip(".").lower()
    return "." in name and f"{own_name}.".startswith(f"{name}.")


def _check_values(target: Target, attempt: Attempt) -> Verdict:
    record = target[TYPE]
    rtypes = (message.TYPES[record],) if record else (message.A, message.AAAA)
    found = _find(target, attempt, rtypes)
    values = sorted(set(found.values))
    if record == "SRV":
        values = [value for value in values if not value.endswith(" .")]
        if not values:
            seen = "has only the SRV target '.', which means that the service is not available"
            raise blocked(Cause.NO_ADDRESSES, f"{found.name} {seen}")
    minimum = target[MIN] or 1
    if len(values) < minimum:
        # A name that was found has a value, so the minimum is at least 2.
        kind = "addresses" if record in ("", "A", "AAAA") else f"{record} records"
        seen = f"{found.name} has {len(values)} of {minimum} {kind}: {_listed(values)}"
        raise blocked(Cause.TOO_FEW, seen)
    missing = _missing(target[EXPECT], values, record)
    if any(":" in text for text in missing) and not record and ":" not in values[0]:
        # The name has IPv4 addresses, so the first look-up did not include IPv6.
        values += _find(target, attempt, (message.AAAA,)).values
        missing = _missing(target[EXPECT], values, record)
    if missing:
        seen = f"{found.name} has {_listed(values)}, but not {', '.join(missing)}"
        raise blocked(Cause.MISSING_OBJECT, seen)
    return ready(_describe(found, values, record))


def _find(target: Target, attempt: Attempt, rtypes: tuple[int, ...]) -> Found:
    server = target[SERVER]
    return attempt.resolver.find(
        target.host,
        rtypes,
        attempt.deadline,
        server=server if isinstance(server, tuple) else None,
        absolute=target[ABSOLUTE],
        wildcard=bool(target[WILDCARD]),
        since=attempt.since,
        # Other pods cannot see this pod's hosts file, so its own line there proves nothing.
        own_pod=False,
        warn=attempt.note,
    )


def _missing(expected: tuple[str, ...], values: list[str], record: str) -> list[str]:
    """Return the expected values that the name does not have.

    Except in TXT records, upper and lower case count as equal, and a final dot is ignored. All
    spellings of an IPv6 address count as equal.
    """
    if record == "TXT":
        return [text for text in expected if text not in values]
    present = {one_spelling(value) for value in values}
    return [text for text in expected if one_spelling(text.removesuffix(".")) not in present]


def _describe(found: Found, values: list[str], record: str) -> str:
    if found.source:
        return f"resolves to {_listed(values)} in {found.source}"
    via = f" via {found.via}" if found.via != found.name else ""
    if record in ("", "A", "AAAA"):
        return f"resolves to {_listed(values)}{via}"
    return f"has {record} {_listed(values)}{via}"


def _listed(values: list[str]) -> str:
    if len(values) > 4:
        return f"{', '.join(values[:3])} and {len(values) - 3} more"
    return ", ".join(values)


SCHEMES = (
    Scheme(
        "dns",
        Form.NAME,
        probe,
        proves="the name resolves, with this machine's own DNS settings unless you set #server=",
        not_proves=(
            "that a server is running there: a name can have addresses before its pods are ready"
        ),
        example="dns://zookeeper-headless.hdfs.svc#min=2",
        gone=(Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES, Cause.MISSING_OBJECT),
        objects=(EXPECT,),
        options=_OPTIONS,
        check=check,
        attempt_timeout=2.0,
    ),
)

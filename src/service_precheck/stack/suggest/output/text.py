"""The pieces of YAML that all formats share."""

from __future__ import annotations

import math
from collections import defaultdict
from textwrap import indent, wrap

import msgspec
import yaml

from service_precheck.core.text import escaped
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.delivery import Promise
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.stack.suggest.suggestion import Plans, Suggestion


def as_yaml(value: object) -> str:
    """Return the lines for plain values or API types. Each innermost mapping takes one line."""
    plain = msgspec.to_builtins(value)
    return yaml.safe_dump(plain, default_flow_style=None, sort_keys=False, width=math.inf)


def nested(key: str, body: str) -> str:
    """Return a key, with some lines of YAML as its value."""
    return f"{key}:\n{indent(body, '  ')}"


def list_item(body: str) -> str:
    """Return some lines of YAML as an item of a list."""
    return "- " + indent(body, "  ").lstrip()


def comment(sentence: str) -> str:
    """Return the lines of a comment. No text from a manifest can break out of it."""
    lines = wrap(escaped(sentence, 10_000), 78, subsequent_indent="    ", break_on_hyphens=False)
    return "".join(f"# {line}\n" for line in lines)


def title_of(workload: Workload, stack: Stack, plans: Plans) -> str:
    """Return the name of a workload, with that of its stack if there are several."""
    title = f"{workload.namespace}/{workload}"
    return f"{title} in {stack.name}" if len(plans) > 1 else title


def omissions(promise: Promise) -> str:
    """Return the comments that list the dependencies without a target, by their reason."""
    if not any(promise.plans.values()):
        return "\n# No workload in the input has the address of a server in its settings.\n"
    by_reason = defaultdict(list)
    for _, suggestion, reason in promise.left_out:
        by_reason[reason].append(suggestion)
    return "".join(_paragraph(reason, group) for reason, group in by_reason.items())


def _paragraph(reason: Reason, suggestions: list[Suggestion]) -> str:
    servers = defaultdict(set)
    for suggestion in suggestions:
        servers[suggestion.workload].add(suggestion.name)
    text = "\n" + comment(f"Left out: {reason.value}")
    for client, names in servers.items():
        text += comment(f"  {client.namespace}/{client} -> {', '.join(sorted(names))}")
    return text

"""A change to the discovery must not make it worse on public applications.

The files in `labels` are model-labelled, from each application's own chart or Compose file. Every
secret is invented. The tests only build the targets, and connect to nothing.

Each line of `servers.jsonl` describes a container. `needed` has its servers, each with the place of
its address, and `alive` has the other servers of its stack. A label consists of a host's first DNS
label and a port. Each line of `logins.jsonl` has the variables of an application's main container,
and the logins that the application uses.
"""

import json
from collections import Counter, defaultdict
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

import pytest

from service_precheck.auto.planning.found_targets import discover
from service_precheck.core.errors import UsageError
from service_precheck.core.text import percent_decoded
from service_precheck.reading import expanded, parse_all
from service_precheck.targets.auto import merged
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

LABELS = Path(__file__).with_name("labels")


def labelled(name: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (LABELS / f"{name}.jsonl").read_text().splitlines()]


def test_servers() -> None:
    """At least 90% get all their servers, and at most 5% of the containers get a dead address."""
    rows = labelled("servers")
    places = defaultdict[str, set[str]](set)
    incomplete = set()
    dead = 0
    for row in rows:
        pod = (row["env"]["HOSTNAME"],) if row["in_pod"] else None
        found = [
            [f"{target.host.partition('.')[0]}:{target.port}" for target in leaves(node)]
            for node in discover(row["env"], merged(()), (), pod).targets
        ]
        places[row["application"]].update(row["needed"].values())
        if not all(any(_matches(names, [label]) for names in found) for label in row["needed"]):
            incomplete.add(row["application"])
        dead += not all(_matches(names, [*row["needed"], *row["alive"]]) for names in found)
    in_variables = {name for name in places if places[name] == {"env"}}
    assert len(in_variables - incomplete) >= 0.9 * len(in_variables) > 0
    assert dead <= 0.05 * len(rows)


def _matches(names: list[str], labels: list[str]) -> bool:
    return any(fnmatch(name, label) for name in names for label in labels)


@pytest.mark.parametrize("form", ["auto", "env({})"])
def test_logins(form: str) -> None:
    """A change must not lose a labelled login, nor give a server the wrong one."""
    counts = Counter(
        _result(login, _targets(form.format(login["variable"]), row["env"]))
        for row in labelled("logins")
        for login in row["logins"]
        if login["password"]
    )
    assert counts.keys() <= {"right", "no login"}
    assert counts["right"] >= 24


def _targets(text: str, environment: dict[str, str]) -> list[Target]:
    try:
        return list(leaves(expanded(parse_all([(text, "")], environment), environment)))
    except UsageError:
        return []


def _result(login: dict[str, Any], targets: list[Target]) -> str:
    at_server = (target for target in targets if (login["host"], login["port"]) in target.hosts)
    target = next((target for target in at_server if target.has_password()), None)
    if target is None:
        return "no login"
    # The gate reads a password file only when it probes, and the labels have no files.
    password = target.password.reveal() or login["password"]
    if (target.login_user, password) != (login["user"], login["password"]):
        return "wrong credentials"
    database = percent_decoded(target.path.removeprefix("/"))
    return "right" if database in ("", login["database"]) else "other database"

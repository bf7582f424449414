"""Which waits the walk through a script finds."""

import pytest

from service_precheck.stack.shell.script import commands_of
from service_precheck.stack.shell.syntax import UNKNOWN
from service_precheck.stack.shell.waits import Address, waits_of

LOOP = "until nc -z db 80; do sleep 1; done"


def servers(script: str) -> str:
    """Return the servers that a script checks. A question mark follows each uncertain one."""
    commands = commands_of(["sh", "-c", script], files={"/lib": "up() { nc -z $1 80; }"})
    return " ".join(
        f"{wait.subject.host}:{wait.subject.port}{'' if wait.is_certain else '?'}"
        for command in commands
        for wait in waits_of(command)
        if isinstance(wait.subject, Address)
    )


@pytest.mark.parametrize(
    "script",
    [
        'w() { local h=$1; shift; until nc -z "$h" $1; do :; done; }; w db 80',
        'again() { until "$@"; do :; done; }; again nc -z db 80',
        "w() { nc -z db 80; w; w; }; w",
        ". /lib; until up db; do :; done",
        "cp -f /lib /tmp/; . /tmp/lib; up db",
        'until [ "$R" ]; do R=$(redis-cli -h db -p 80 ping); done',
        "A=db:80; nc -z ${A%%:*} ${A##*:}",
        "A=db:80; nc -z ${A/:/ }",
        "A=db:80; nc -z $(echo $A | cut -d: -f1) `echo $A | cut -d : -f 2`",
        "IFS=: read -r h p <<< db:80; nc -z $h $p",
        ': "${H:=db}"; (H=other); H=other true; nc -zw1 $H 80',
        "A=d B=b; curl http://$A$B:80/$A-x.$B/c",
        'H=db; C="nc -z $H 80"; eval "$C"',
        f"bash -euo pipefail -c '{LOOP}'",
        "sh -c 'nc -z $0 $1' db 80",
        f"sh <<'END'\n{LOOP}\nEND",
        "H=db; cat <<END | bash\nnc -z $H 80\nEND",
        f"cat > /tmp/run <<END\n{LOOP}\nEND\nsh /tmp/run",
        "until exec 3<>/dev/tcp/db/80; do :; done",
        "while ! timeout 1 bash -c '</dev/tcp/db/80' 2>/dev/null; do :; done",
        "for i in $(seq 30); do nc -z db 80 && exit 0; sleep 1; done; exit 1",
        "while [ $i -lt 9 ]; do nc -z db 80 && exit 0; done; echo late; exit 1",
        f"echo \u23f3 '\udc80' {{\U0010ffff; {LOOP}",
    ],
)
def test_ways_to_wait(script: str) -> None:
    """The walk follows functions, variables, other shells and redirections."""
    assert servers(script) == "db:80"


@pytest.mark.parametrize(
    "start", ["for h in a b", 'L=(a b); for h in "${L[@]}"', "L=a,b; IFS=,; for h in $L"]
)
def test_lists(start: str) -> None:
    """A `for` loop waits for each entry of its list, unless one is enough."""
    assert servers(f"{start}; do until nc -z $h 80; do :; done; done") == "a:80 b:80"
    assert servers(f"{start}; do nc -z $h 80 && exit 0; done; exit 1") == "a:80? b:80?"


@pytest.mark.parametrize(
    "script",
    [
        f"cat > /tmp/run.sh <<END\n{LOOP}\nEND",
        f"echo '{LOOP}'",
        f"unused() {{ {LOOP}; }}",
        f"true # {LOOP}",
    ],
)
def test_text_that_never_runs(script: str) -> None:
    """Such a text is not a wait."""
    assert servers(script) == ""


@pytest.mark.parametrize(
    "script",
    [
        f"{LOOP} &",
        "if nc -z db 80; then echo up; fi",
        'PRIMARY="$(redis-cli -h db -p 80 role | head -1)"',
        "while true; do nc -z db 80; sleep 9; done",
        "until nc -z db 80; do sleep 1 done",
    ],
)
def test_uncertain_waits(script: str) -> None:
    """A check is uncertain if the script goes on without it, or has a syntax error."""
    assert servers(script) == "db:80?"


@pytest.mark.slow
@pytest.mark.parametrize(
    "script",
    [
        "$(" * 5000 + "a" + ")" * 5000,
        ")" * 30_000,
        "a|" * 10_000,
        "cat <<A " * 1000,
        "for a in {1..99}; do " * 9 + "true;" + "done;" * 9,
        "A='eval $A'; eval $A",
        "a=" + "x" * 1900 + "; echo " + "${a%%*y}" * 3000,
        "true;" * 100_000,
    ],
    ids=lambda script: script[:12],
)
def test_hostile_scripts(script: str) -> None:
    """The reader gives up, and reports the rest as unknown."""
    assert commands_of(["sh", "-c", script])[-1].program == UNKNOWN

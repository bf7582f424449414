"""`precheck help`: the overview, and the pages about schemes, options and subcommands."""

import re
import shlex
import sys

import pytest

from harness.command_line import understand
from harness.process import CLI, GATE, SOURCE, call, run
from service_precheck.arguments import GATE_OPTIONS, SUBCOMMANDS, spellings, variable
from service_precheck.catalogue.tested import TESTED_SERVERS
from service_precheck.cli import dispatch, subcommands
from service_precheck.cli.help import known_words
from service_precheck.cli.subcommands import overview
from service_precheck.targets import auto, schemes

Capture = pytest.CaptureFixture[str]


def page(topic: str, capsys: Capture) -> str:
    assert dispatch.run(["help", topic], {}) == 0
    return capsys.readouterr().out


@pytest.mark.parametrize("name", schemes.names())
def test_every_scheme_has_a_page(name: str, capsys: Capture) -> None:
    """The page has a valid example of this scheme, and all its options, in 80 columns."""
    _, example, *lines = page(name, capsys).splitlines()
    _, target = shlex.split(example)
    assert target.startswith(name)
    understand([target], {})
    scheme = schemes.load(name)
    assert scheme is not None
    listed = [line.split()[0].partition("=")[0] for line in lines if line.startswith("  #")]
    assert sorted(listed) == sorted(f"#{option.name}" for option in scheme.options)
    assert max(map(len, (example, *lines))) <= 80


def unwrapped(text: str) -> str:
    return " ".join(text.split())


@pytest.mark.parametrize(
    ("topic", "fact"),
    [
        ("postgresql", "aliases postgres://, pg://"),
        ("postgresql", "default port 5432"),
        ("postgresql", "authentication scram-sha-256, "),
        ("postgresql", "cost per attempt one backend process"),
        ("postgresql", "specific causes auth-refused, "),
        ("postgresql", "tested with PostgreSQL "),
        ("amqp", "default port 5672 with TLS amqps://, default port 5671"),
        ("amqps", "default port 5671 without TLS amqp://, default port 5672"),
        ("rediss", "tested with Redis "),
        ("mssql", "attempt timeout 10s"),
        ("kube", "not in an annotation"),
    ],
)
def test_the_details_of_a_scheme(topic: str, fact: str, capsys: Capture) -> None:
    """The page is the reference for a scheme."""
    assert fact in unwrapped(page(topic, capsys))


@pytest.mark.parametrize("name", TESTED_SERVERS)
def test_all_tested_servers_appear(name: str, capsys: Capture) -> None:
    """A misspelled scheme in the list would hide its servers."""
    assert f"tested with {', '.join(TESTED_SERVERS[name])}" in unwrapped(page(name, capsys))


def test_the_options_of_auto(capsys: Capture) -> None:
    """The page lists them all, and shows that the login is on by default."""
    text = page("auto", capsys)
    assert re.findall(r"(?m)^  #([\w-]+)", text) == [option.name for option in auto.SCHEME.options]
    assert "sends no password (default: true)" in unwrapped(text)


@pytest.mark.parametrize("subcommand", SUBCOMMANDS)
def test_the_options_of_a_subcommand(subcommand: str, capsys: Capture) -> None:
    """The page has each option with its default, in 80 columns."""
    text = page(subcommand, capsys)
    assert max(map(len, text.splitlines())) <= 80
    # argparse also breaks lines after hyphens.
    joined = "".join(text.split())
    for option in subcommands.load(subcommand).SYNTAX.options:
        assert f"--{option.name}" in text
        if option.default:
            assert f"(default:{option.default_text()}".replace(" ", "") in joined
        if subcommand == "wait":
            assert f"[{variable(option)}]" in text


@pytest.mark.parametrize(
    ("topic", "name"),
    [
        ("postgres", "postgresql"),
        ("RabbitMQ", "amqp"),
        ("http://", "http"),
        ("auto#required", "auto"),
        ("env(DATABASE_URL)", "wait"),
        ("refused:", "refused"),
        ("--interval", "interval"),
    ],
)
def test_other_spellings(topic: str, name: str, capsys: Capture) -> None:
    """An alias, the name of a product or a whole target leads to the same page."""
    assert page(topic, capsys) == page(name, capsys)


@pytest.mark.parametrize("subcommand", SUBCOMMANDS)
def test_every_subcommand_has_a_page(subcommand: str, capsys: Capture) -> None:
    """`precheck help SUBCOMMAND` shows the subcommand's usage."""
    assert page(subcommand, capsys).startswith(f"usage: precheck {subcommand} ")


@pytest.mark.parametrize(
    ("topic", "advice"),
    [
        ("kafak", "did you mean kafka?"),
        ("refusd", "did you mean refused?"),
        ("migraton", "did you mean migration?"),
        ("", "help help"),
        ("ssl", "help help"),
        ("app:hunter2@db", "help help"),
    ],
)
def test_an_unknown_topic(topic: str, advice: str, capsys: Capture) -> None:
    """An unknown topic is an error. It may be a target with a password."""
    assert dispatch.run(["help", topic], {}) == 2
    error = capsys.readouterr().err
    assert advice in error
    assert "hunter2" not in error


@pytest.mark.parametrize("word", ["role", "#role", "#role="])
def test_an_option_of_several_schemes(word: str, capsys: Capture) -> None:
    """The page shows each meaning with the schemes that have it."""
    text = page(word, capsys)
    assert "for postgresql:\n  #role=primary|replica" in text
    assert "for redis, rediss:\n" in text


@pytest.mark.parametrize("word", ["timeout", "--timeout", "-t"])
def test_an_option_of_a_command(word: str, capsys: Capture) -> None:
    """Each spelling leads to the option."""
    assert "for precheck wait:\n  --timeout=DURATION" in page(word, capsys)


def test_every_option_has_a_page() -> None:
    """A `#` selects the option, even if a scheme or a cause has the same name."""
    assert {"tls", "failed", "login", "ignore", "optional"} <= set(known_words())
    for name in ("tls", "failed", "login", "ignore", "optional"):
        assert f"\n  #{name}" in call("help", f"#{name}").stdout
    assert call("help", "tls").stdout.startswith("example:")
    assert call("help", "failed").stdout.startswith("failed\n")


def test_the_overview_shows_common_options() -> None:
    """The gate has each of them, with the same short name."""
    listed = re.findall(r"(?m)^  (-\w), (--\w+)", overview())
    assert ("-t", "--timeout") in listed
    assert set(listed) <= {tuple(spellings(option)) for option in GATE_OPTIONS}
    assert max(map(len, overview().splitlines())) <= 80


@pytest.mark.parametrize(
    ("program", "arguments", "start"),
    [
        ("/usr/bin/precheck", "check --bogus", "precheck check: "),
        ("/usr/bin/kubectl-precheck", "check --bogus", "kubectl precheck check: "),
        ("kubectl-precheck.exe", "chek", "kubectl precheck: "),
    ],
)
def test_errors_name_the_typed_command(
    program: str, arguments: str, start: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """kubectl starts its plugin under another name."""
    monkeypatch.setattr(sys, "argv", [program])
    assert call(*arguments.split()).stderr.startswith(start)


@pytest.mark.slow
@pytest.mark.parametrize(("command", "name"), [(CLI, "precheck"), (GATE, "service-precheck")])
@pytest.mark.parametrize(
    "arguments", ["db --bogus", "localhost -- nonesuch", "file:///a file:///b -t 1"]
)
def test_the_gate_names_the_typed_command(command: list[str], name: str, arguments: str) -> None:
    """No message of `precheck` mentions `service-precheck`, which the user may not know."""
    errors = run(*arguments.split(), command=command).stderr
    assert re.search(rf"(?m)(^|Z +){name}(:| exits)", errors)
    assert ("service-precheck" in errors) == (command is GATE)


def test_own_options_come_first(capsys: Capture) -> None:
    """The shared ones follow under their headings."""
    own, migrations, login, _, tls = page("postgres", capsys).split("\n\n")[3:-1]
    assert own.startswith("options of postgresql://\n  #role=")
    assert "#migration=" in migrations
    assert "#password-env=" in login
    assert "#key=" in tls


@pytest.mark.parametrize("file", ["", "README.md"])
def test_the_two_steps(file: str) -> None:
    """The overview and the README teach the same valid commands."""
    text = (SOURCE.parent / file).read_text() if file else overview()
    lines = re.findall(r"precheck (.*)-- my-app", text)
    first, *_, last = (shlex.split(line) for line in lines)
    assert first == []
    default, more = last
    assert default == "auto"
    assert re.match(r"env\(DATABASE_URL\).*#(column|migration-dir)=", more)
    assert understand(last, {"DATABASE_URL": "postgres://app:secret@db/shop"}).root.members


@pytest.mark.parametrize(
    ("guess", "form"),
    [
        ("postgres://app@db/shop#role=primary&table=users", "#role=primary#table=users"),
        ("postgres://app@db/shop#table=users,orders", "#table=users#table=orders"),
        ("--env DATABASE_URL", "env(DATABASE_URL)"),
        ("--dotenv .env", "write the target auto#file=.env"),
        ("env(DB_HOST)#file=.env", "add the target auto#file=PATH"),
        ("auto --dry-run", "precheck explain auto"),
        ("auto#role=primary", "env(NAME)#role=primary\n"),
        ("auto --login", "auto logs in by default"),
        ("env(DATABASE_URL)#login", "only auto needs it"),
        ("env(REDIS_URL)", "add its file with the target auto#file="),
        ("DATABASE_URL", "write env(DATABASE_URL)"),
        ("any(cache,DATABASE_URL)", "write env(DATABASE_URL)"),
    ],
)
def test_first_guesses(guess: str, form: str, capsys: Capture) -> None:
    """The error shows the right form."""
    assert dispatch.run(["check", *guess.split()], {"DATABASE_URL": "postgres://db"}) == 2
    assert form in capsys.readouterr().err


def test_a_file_in_place_of_a_format() -> None:
    """`graph` shows how to get a picture."""
    done = call("graph", "-o", "graph.svg", "-")
    assert (done.status, "| dot -Tsvg" in done.stderr) == (2, True)


def test_the_file_option_of_kubectl(capsys: Capture) -> None:
    """`lint` takes `-f` in place of an operand."""
    file = SOURCE.parent / "examples/kubernetes/annotated.yaml"
    assert dispatch.run(["lint", "-f", str(file), "-o", "json"], {}) == 0
    assert capsys.readouterr().out.startswith("{")

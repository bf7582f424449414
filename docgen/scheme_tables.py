"""The generated parts of the pages about schemes and causes. `docgen.docs_tables` inserts them.

| mark           | content                                                            |
|----------------|--------------------------------------------------------------------|
| `proves:NAME`  | what "ready" proves for a scheme, and what it does not             |
| `options:NAME` | the scheme's own options, and links to the shared ones that it has |
| `details:NAME` | its port, logins, cost and causes, and the servers in its tests    |
| `shared:TOPIC` | the options in `SHARED`, or with `common` those of every target    |
| `schemes`      | each page with its schemes                                         |
| `migrations`   | each migration tool with its table and a file                      |
| `causes`       | each cause, what it means and what to do                           |

The marks of a scheme also cover its variant with TLS.
"""

from typing import TYPE_CHECKING

from harness.facts import facts_of
from service_precheck.connections.kinds import ALIASES
from service_precheck.core import remedies
from service_precheck.core.runtime import Runtime
from service_precheck.migrations.needs import MIGRATION_OPTIONS
from service_precheck.migrations.tools import OLD_DRIZZLE, TOOLS
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON
from service_precheck.targets.groups import GROUP_OPTIONS
from service_precheck.targets.option import AnyOption
from service_precheck.targets.options import security
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.options.security import AWS_IAM, AWS_REGION
from service_precheck.targets.values import FLAG, write_duration

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from service_precheck.targets.target import Scheme

KINDS = ("proves", "options", "details", "shared", "schemes", "migrations", "causes")
RUNTIMES = {
    Runtime.POD: "In a pod",
    Runtime.CONTAINER: "In another container",
    Runtime.MACHINE: "On a plain machine",
}
# The options that only one page explains, by their topics.
SHARED = {
    "migrations": MIGRATION_OPTIONS,
    "credentials": (
        *security.CREDENTIAL_OPTIONS,
        *(security.TOKEN_FILE, AWS_IAM, AWS_REGION, security.ON_AUTH_REFUSED),
    ),
    "tls": (
        *(security.TLS, security.STARTTLS, *security.TLS_OPTIONS),
        *(row for row in security.TLS_OPTIONS_BESIDE_KEY if row not in security.TLS_OPTIONS),
    ),
    "proxies": (PROXY,),
}


def content(mark: str, docs: Path) -> str:
    """Return the text that belongs to a mark. Raise KeyError for an unknown mark."""
    kind, _, name = mark.partition(":")
    text = {
        "proves": lambda: proves(scheme(name)),
        "options": lambda: options(variants(name)),
        "details": lambda: details(variants(name)),
        "shared": lambda: common_options() if name == "common" else option_table(SHARED[name]),
        "schemes": lambda: index(docs),
        "migrations": migration_tools,
        "causes": all_causes,
    }[kind]()
    # Without the blank lines, some renderers take a mark for a part of the text.
    return f"\n{text}\n\n"


def scheme(name: str) -> Scheme:
    """Return the scheme with this name, which must exist."""
    found = schemes.load(name)
    assert found is not None, f"no scheme {name}"
    return found


def variants(name: str) -> list[Scheme]:
    """Return a scheme, followed by its variant with TLS if it has one."""
    return [scheme(name), *(row for row in map(scheme, schemes.BUILT_IN) if row.plain == name)]


def page_of(name: str, docs: Path) -> Path:
    """Return the page that describes a scheme."""
    mark = f"<!-- options:{scheme(name).plain or name} -->"
    pages = [page for page in (docs / "schemes").glob("*.md") if mark in page.read_text()]
    assert len(pages) == 1, f"exactly one page in docs/schemes must contain {mark}"
    return pages[0]


def two_columns(heads: tuple[str, str], rows: Iterable[tuple[str, str]]) -> str:
    """Return a Markdown table."""
    left, right = heads
    lines = (" | ".join(cell.replace("|", "\\|") for cell in row) for row in rows)
    return "\n".join((f"| {left} | {right} |", "|---|---|", *(f"| {line} |" for line in lines)))


def listed(words: Iterable[str], form: str = "{}") -> str:
    """Return the words as code, each once and in the given form, with commas between them."""
    return ", ".join(f"`{form.format(word)}`" for word in dict.fromkeys(words))


def option_row(option: AnyOption, remark: str = "") -> tuple[str, str]:
    """Return how to write an option, and its meaning."""
    is_flag = option.kind is FLAG
    default = "" if is_flag else option.default_text()
    limit = "" if option.allowed_in_annotation else "not in an annotation"
    remarks = (default and f"default: `{default}`", "repeatable" * option.many, limit, remark)
    details = "; ".join(filter(None, remarks))
    written = f"#{option.name}" if is_flag else f"#{option.name}={option.kind.shape}"
    # Renderers disagree about a `|` in the code of a table's cell.
    forms = " or ".join(listed(written.split("|")).rsplit(", ", 1))
    return forms, f"{option.meaning} ({details})" if details else option.meaning


def option_table(rows: Iterable[AnyOption]) -> str:
    return two_columns(("option", "meaning"), map(option_row, rows))


def common_options() -> str:
    groups = listed((option.name for option in GROUP_OPTIONS), "#{}")
    return f"{option_table(COMMON)}\n\nThe options of a group are {groups}."


def migration_tools() -> str:
    lines = [
        "| tool | table | its schema | a file for `#migration-dir=` | an id for `#migration=` |",
        "|---|---|---|---|---|",
    ]
    for tool in sorted(TOOLS, key=lambda tool: tool.name.lower()):
        name = f"{tool.name} before 1.0" if tool is OLD_DRIZZLE else tool.name
        schema = "search path" if tool.follows_search_path else "current"
        schema = f"`{tool.schema}`, or {schema}" if tool.schema else schema
        file = f"`{tool.example_file}`" if tool.files else "not supported"
        example = f"`{tool.example_id}`" if tool.accepts(tool.example_id) else "not supported"
        lines.append(f"| {name} | `{tool.table}` | {schema} | {file} | {example} |")
    return "\n".join(lines)


def proves(row: Scheme) -> str:
    return f"**Ready proves** that {row.proves}.\n\n**It does not prove** {row.not_proves}."


def options(rows: list[Scheme]) -> str:
    """Return the table of a scheme's own options, and links to its shared ones."""
    plain, fullest = rows[0], rows[-1]
    shared = [option for topic in SHARED.values() for option in topic]
    own = [
        option_row(option, "" if option in plain.options else f"only `{fullest.name}://`")
        for option in fullest.options
        if option not in shared
    ]
    links = []
    if logins := [option.name for option in fullest.options if option in SHARED["credentials"]]:
        links.append(f"[credentials](index.md#credentials) ({listed(logins, '#{}')})")
    if any(option in MIGRATION_OPTIONS for option in fullest.options):
        names = listed([option.name for option in MIGRATION_OPTIONS], "#{}")
        links.append(f"[migrations](../reference/migrations.md) ({names})")
    if any(option in SHARED["tls"] for option in fullest.options):
        links.append("[TLS](index.md#tls)" + (f" with `{fullest.name}://`" * bool(fullest.plain)))
    if PROXY in fullest.options:
        links.append("[proxies](index.md#proxies)")
    parts = [two_columns(("option", "meaning"), own)] if own else []
    if links:
        parts.append(f"Shared options: {', '.join(links)}.")
    return "\n\n".join(parts) or "None."


def details(rows: list[Scheme]) -> str:
    """Return a list of the facts that a scheme declares."""
    plain = rows[0]
    names = [row.name for row in rows]
    port = str(plain.port or "")
    for row in rows[1:]:
        if row.port != plain.port:
            port = f"{port or 'none'}, or {row.port} with `{row.name}://`"
    tested = ""
    if plain.cost and plain.name in schemes.BUILT_IN:
        tested = ", ".join(facts_of(plain.name).tested) or "no real server"
    facts = {
        "Aliases": listed((alias for alias, name in ALIASES.items() if name in names), "{}://"),
        "Default port": port,
        "Attempt timeout": write_duration(plain.attempt_timeout),
        "Authentication": ", ".join(dict.fromkeys(login for row in rows for login in row.logins)),
        "Cost per attempt": plain.cost,
        "Causes specific to this scheme": ", ".join(
            f"[`{cause}`](../reference/causes.md#{cause})" for cause in sorted(plain.causes)
        ),
        "Tested with": tested,
    }
    return "\n".join(f"- **{label}:** {text}" for label, text in facts.items() if text)


def index(docs: Path) -> str:
    """Return a table of the pages, by their titles, and of the schemes on each."""
    pages: dict[Path, list[str]] = {}
    for name in (*schemes.BUILT_IN, "mssql"):
        pages.setdefault(page_of(name, docs), []).append(name)
    pages[page_of("mssql", docs)].append("oracle")
    rows = []
    for page, names in pages.items():
        title = page.read_text().partition("\n")[0].removeprefix("# ")
        rows.append((f"[{title}]({page.name})", listed(names, "{}://")))
    return two_columns(("to wait for", "write"), rows)


def all_causes() -> str:
    parts = []
    for name, advice in remedies.ADVICE.items():
        parts += [f"## {name}", advice.meaning, f"**What to do:** {advice.anywhere}".strip()]
        items = [f"- *{RUNTIMES[runtime]}:* {text}" for runtime, text in advice.by_runtime.items()]
        if items:
            parts.append("\n".join(items))
    return "\n\n".join(parts)

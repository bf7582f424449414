"""The generated parts of the pages about schemes and causes. `docgen.docs_tables` inserts them.

| mark          | content                                                 |
|---------------|---------------------------------------------------------|
| `scheme:NAME` | what "ready" proves for a scheme, and its own options   |
| `common`      | the options of every target                             |
| `migrations`  | each migration tool with its table and a file           |
| `causes`      | each cause with the first sentence of its meaning       |

The mark of a scheme also covers its variant with TLS.
"""

from typing import TYPE_CHECKING

from service_precheck.core import remedies
from service_precheck.migrations.options import MIGRATION_OPTIONS
from service_precheck.migrations.tools import OLD_DRIZZLE, TOOLS, UNDERSCORED_SEQUELIZE
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON
from service_precheck.targets.option import AnyOption
from service_precheck.targets.options import security
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.options.security import AWS_IAM, AWS_REGION
from service_precheck.targets.values import FLAG

if TYPE_CHECKING:
    from collections.abc import Iterable

    from service_precheck.targets.target import Scheme

KINDS = ("scheme", "common", "migrations", "causes")
# Many schemes have these options, so the manual explains them by topic.
SHARED = (
    *MIGRATION_OPTIONS,
    *security.CREDENTIAL_OPTIONS,
    *(security.TOKEN_FILE, AWS_IAM, AWS_REGION, security.ON_AUTH_REFUSED),
    *(security.TLS, security.STARTTLS, *security.TLS_OPTIONS, *security.TLS_OPTIONS_BESIDE_KEY),
    PROXY,
)


def content(mark: str) -> str:
    """Return the text that belongs to a mark. Raise KeyError for an unknown mark."""
    kind, _, name = mark.partition(":")
    text = {
        "scheme": lambda: describe(variants(name)),
        "common": lambda: two_columns(("option", "meaning"), map(option_row, COMMON)),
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


def two_columns(heads: tuple[str, str], rows: Iterable[tuple[str, str]]) -> str:
    """Return a Markdown table."""
    left, right = heads
    lines = (" | ".join(cell.replace("|", "\\|") for cell in row) for row in rows)
    return "\n".join((f"| {left} | {right} |", "|---|---|", *(f"| {line} |" for line in lines)))


def option_row(option: AnyOption, remark: str = "") -> tuple[str, str]:
    """Return how to write an option, and its meaning."""
    is_flag = option.kind is FLAG
    default = "" if is_flag else option.default_text()
    limit = "" if option.allowed_in_annotation else "not in an annotation"
    remarks = (default and f"default: `{default}`", "repeatable" * option.many, limit, remark)
    details = "; ".join(filter(None, remarks))
    written = f"#{option.name}" if is_flag else f"#{option.name}={option.kind.shape}"
    # Renderers disagree about a `|` in the code of a table's cell.
    forms = " or ".join(", ".join(f"`{form}`" for form in written.split("|")).rsplit(", ", 1))
    return forms, f"{option.meaning} ({details})" if details else option.meaning


def migration_tools() -> str:
    lines = [
        "| tool | table | a file for `#migration-dir=` | an id for `#migration=` |",
        "|---|---|---|---|",
    ]
    for tool in sorted(TOOLS, key=lambda tool: tool.name.lower()):
        if tool is UNDERSCORED_SEQUELIZE:
            continue
        name = f"{tool.name} before 1.0" if tool is OLD_DRIZZLE else tool.name
        file = f"`{tool.example_file}`" if tool.files else "not supported"
        example = f"`{tool.example_id}`" if tool.accepts(tool.example_id) else "not supported"
        lines.append(f"| {name} | `{tool.table}` | {file} | {example} |")
    return "\n".join(lines)


def describe(rows: list[Scheme]) -> str:
    """Return what "ready" proves for a scheme, and the table of its own options."""
    plain, fullest = rows[0], rows[-1]
    text = f"**Ready proves** that {plain.proves}. It does not prove {plain.not_proves}."
    if fullest is not plain:
        text += f" `{fullest.name}://` uses TLS."
    own = [
        option_row(option, "" if option in plain.options else f"only `{fullest.name}://`")
        for option in fullest.options
        if option not in SHARED
    ]
    return f"{text}\n\n{two_columns(('option', 'meaning'), own)}" if own else text


def all_causes() -> str:
    return "\n".join(
        f"- `{name}`: {advice.meaning.partition('. ')[0].removesuffix('.')}."
        for name, advice in remedies.ADVICE.items()
    )

"""The table of limits has the figures of the code."""

import re
from importlib import import_module
from pathlib import Path

# The constants behind each row
ROWS = (
    "targets.input_files.MAX_SETTINGS_BYTES discovery.files.MAX_VALUES",
    "formats.dotenv.MAX_INSERTED_LENGTH",
    "formats.yaml.MAX_DEPTH formats.yaml.FREE_LENGTH formats.yaml.MAX_GROWTH",
    "formats.toml.MAX_KEY_PARTS formats.properties.MAX_CONTINUED_LINES",
    "reading.MAX_TARGETS cli.sources.MAX_FILE_BYTES",
    """targets.target.MAX_TARGET_LENGTH targets.syntax.reader.MAX_REFERENCES
    targets.syntax.reader.MAX_DEPTH targets.building.connections.MAX_HOSTS""",
    "discovery.servers.search.MAX_TARGETS",
    """migrations.files.listing.MAX_ENTRIES migrations.files.listing.MAX_DEPTH
    migrations.files.listing.MAX_FILE_BYTES""",
    "stack.inputs.files.MAX_INPUT_BYTES",
    "stack.inputs.files.MAX_SEARCHED_BYTES",
    "system.files.MAX_SECRET_BYTES kubernetes.kubeconfig_fields.MAX_FILE_BYTES",
    "discovery.servers.index.MAX_VALUE_LENGTH",
    "discovery.settings.names.MAX_NAME_LENGTH",
    "discovery.for_auto.MAX_SETTINGS discovery.servers.addresses.MAX_ALTERNATIVES",
    "discovery.tls_doubts.rules.MAX_COMPARED_SETTINGS discovery.tls_doubts.rules.MAX_VARIANTS",
)
UNITS = {"": 1, " KiB": 1 << 10, " MiB": 1 << 20}


def constant(path):
    module, _, name = path.rpartition(".")
    return getattr(import_module(f"service_precheck.{module}"), name)


def test_the_limits():
    """Each figure is that of its constant."""
    page = (Path(__file__).parents[2] / "docs/reference/targets.md").read_text()
    rows = page.partition("## Limits\n\n")[2].partition("\n\n")[0].splitlines()[2:]
    for row, paths in zip(rows, ROWS, strict=True):
        figures = re.findall(r"(\d[\d,]*)( [KM]iB)?", row.split("|")[2])
        written = [int(digits.replace(",", "")) * UNITS[unit] for digits, unit in figures]
        assert written == list(map(constant, paths.split())), row

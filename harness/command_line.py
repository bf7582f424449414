"""Read a command line of the gate without running it."""

from collections.abc import Mapping

from service_precheck.arguments import GATE, read_gate_arguments
from service_precheck.cli.sources import Request, read_request


def understand(arguments: list[str], environment: Mapping[str, str]) -> Request:
    """Return the options, the targets and the command. Raises UsageError."""
    parsed = read_gate_arguments(arguments, environment)
    return read_request(GATE, arguments, parsed, environment, probed=False, allows_skipping=True)

"""The options that every target has."""

from .option import Option
from .values import DURATION, FLAG, LINE, LINK, NUMBER, TEXT, choice

NAME = Option("name", TEXT, "the name to show for this dependency", "")
TIMEOUT = Option("timeout", DURATION, "give up on this target after this long")
ON_TIMEOUT = Option(
    "on-timeout",
    choice("fail", "start"),
    "whether the gate fails after #timeout, or starts without this target",
    "fail",
)
OPTIONAL = Option("optional", FLAG, "report this target, but do not wait for it", False)
ON_LOST = Option(
    "on-lost",
    choice("stay", "leave"),
    "whether the replica stays in service or leaves when the monitor loses this target",
    "stay",
)
URGENCY = Option(
    "urgency",
    choice("required", "strong", "weak", "none"),
    "how much a problem raises the monitor's severity; required, or weak with #optional",
    "",
)
DESCRIPTION = Option("description", LINE, "what this dependency is for; the monitor shows it", "")
RUNBOOK = Option("runbook", LINK, "the URL of a runbook for outages; the monitor links to it", "")
ATTEMPT_TIMEOUT = Option("attempt-timeout", DURATION, "the timeout of one attempt")
SUCCESSES = Option("successes", NUMBER, "how many attempts in a row must succeed", 1)
INTERVAL = Option("interval", DURATION, "the pause between two attempts")
NEVER_LOCKS = Option(
    "never-locks", FLAG, "the server locks no account, so retry a refused login quickly", False
)
# The options of a whole dependency. The members of a group cannot have them.
OUTERMOST = (OPTIONAL, ON_LOST, URGENCY, DESCRIPTION, RUNBOOK)
# The options that every target has.
COMMON = (NAME, TIMEOUT, ON_TIMEOUT, *OUTERMOST, ATTEMPT_TIMEOUT, SUCCESSES, INTERVAL, NEVER_LOCKS)

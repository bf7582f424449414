"""Facts about HTTP, used by the tests that run for every protocol."""

from harness.facts import Facts

FACTS = Facts(user_alone=True, uses_path=True)

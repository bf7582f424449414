"""The headline of the status page, `/healthz` and the log: whether requests fail, and why."""

import math

from service_precheck.report import words

from .health import Condition, Dependency, Health, Requests

# The headline names at most this many dependencies. It counts them if there are more.
MAX_NAMED = 2
SLOW_HINT = (
    "if slow requests are normal, as with long polls, set slow_seconds or exclude_paths in the "
    'CallLimits for "requests"'
)
ORDER = (Condition.DOWN, Condition.DEGRADED, Condition.UNKNOWN, Condition.DOUBTFUL, Condition.UP)


def headline(health: Health) -> str:
    """Return a text like "31 of 50 requests failed; db is read-only", or "db is up"."""
    requests = health.requests
    if requests.are_failing:
        return f"{request_summary(requests)}; {explanation(health)}"
    if not health.dependencies:
        return "Nothing is known yet"
    subjects = worst_problems(health) or list(health.dependencies)
    prefix, rest = _described(subjects, len(health.dependencies))
    return prefix.capitalize() + rest


def request_summary(requests: Requests) -> str:
    """Return how many of the recent requests have failed or stalled."""
    stalled = requests.stalled + requests.slow
    if requests.failed and stalled:
        verb = "failed or stalled"
    elif stalled:
        verb = "stalled"
    elif requests.are_failing and not requests.failed:
        return "Requests failed a moment ago"
    else:
        verb = "failed"
    noun = "request" if requests.total == 1 else "requests"
    return f"{requests.failed + stalled} of {requests.total} {noun} {verb}"


def explanation(health: Health) -> str:
    """Return a few words about the dependencies that may be why requests fail."""
    if worst := worst_problems(health):
        return "".join(_described(worst, len(health.dependencies)))
    return "the cause is unknown, and the probes pass"


def problems(health: Health) -> list[Dependency]:
    """Return the dependencies that are not up, the most important first."""
    found = [dependency for dependency in health.dependencies if not dependency.is_up]
    # The dependency that failed first may be the reason for the others.
    return sorted(found, key=lambda problem: (_rank(problem, health), since(problem) or math.inf))


def worst_problems(health: Health) -> list[Dependency]:
    """Return the most important problems, which have the same condition."""
    found = problems(health)
    return [problem for problem in found if _rank(problem, health) == _rank(found[0], health)]


def _rank(problem: Dependency, health: Health) -> tuple[bool, int, bool, int]:
    """Return a sort key. Problems that make the replica unready come first, then severe ones."""
    optional = problem.state.optional
    is_awaited = problem.probed == Condition.DOWN and not (health.was_ready or optional)
    decides = problem.keeps_out or is_awaited
    return not decides, -problem.severity.rank(), optional, ORDER.index(problem.condition)


def since(dependency: Dependency) -> float | None:
    """Return when a condition began or, for a doubtful dependency, when it was last up."""
    if dependency.condition == Condition.DOUBTFUL:
        return dependency.last_good
    if dependency.condition == Condition.UNKNOWN and not dependency.cannot_probe:
        return dependency.checked
    return dependency.since


def _described(subjects: list[Dependency], total: int) -> tuple[str, str]:
    """Return the words before the names, which may get a capital, and the rest of the clause."""
    count, first = len(subjects), subjects[0]
    if count > MAX_NAMED:
        prefix = "all " if count == total else f"{count} of "
        names = f"{total} dependencies"
    else:
        prefix = "the optional " if first.is_optional and not first.is_up else ""
        names = words.listed([dependency.state for dependency in subjects], MAX_NAMED)
    if first.condition == Condition.UNKNOWN:
        return f"no recent result for {prefix}", names
    word = first.condition.value
    if first.condition == Condition.DEGRADED and all(each.write_problem for each in subjects):
        word = "read-only"
    return prefix, f"{names} {'is' if count == 1 else 'are'} {word}"

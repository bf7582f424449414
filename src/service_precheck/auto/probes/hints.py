"""Adapt the hint of a failure to a target that the user has not written in full."""

import re

from service_precheck.auto import advice
from service_precheck.auto.plan import Plan, Step
from service_precheck.core.causes import FIRST_STEPS, PASSWORD_CAUSES, WRITE_CAUSES, Cause
from service_precheck.core.text import listed, percent_decoded
from service_precheck.core.verdict import Verdict
from service_precheck.discovery.settings.placeholders import DEFINE_EARLIER, UNREPLACED
from service_precheck.net.attempt import Attempt
from service_precheck.targets.target import Target

# The server works, so a setting is wrong.
_OF_SETTINGS = (*PASSWORD_CAUSES, Cause.NO_SUCH_DATABASE)


def with_hint(target: Target, plan: Plan, attempt: Attempt, failure: Verdict) -> Verdict:
    """Return a failure with a hint about the application's settings, or with a way out."""
    if hint := _about_settings(target, plan, failure):
        return failure.replace(hint=hint)
    if target.found_in:
        return _with_way_out(target, plan, attempt, failure)
    if plan.is_written_port and attempt.accepted and "tcp://" not in failure.hint:
        # The options in the protocol's hints need a target with its scheme.
        failure = _with_place(failure, f"the target {target.scheme.name}://{target.where()}")
        failure = _with_more(failure, f"to check only the port, write tcp://{target.where()}")
    if plan.inherited_from and failure.cause in WRITE_CAUSES:
        # A bare `env(NAME)` drops the question, and `#ignore=` drops the guess that has asked it.
        name = plan.inherited_from[0]
        is_nameable = advice.can_be_named(name)
        way_out = f"add the target env({name})" if is_nameable else advice.ignore_advice([name])
        return _with_more(failure, f"if the application only reads here, {way_out}")
    return failure


def _about_settings(target: Target, plan: Plan, failure: Verdict) -> str:
    """Return a hint that names what to correct in the settings, or ""."""
    if not target.settings:
        return ""
    if failure.cause in PASSWORD_CAUSES and plan.empty_password:
        return f"the password in {plan.empty_password} is empty; set it, or check its Secret"
    if failure.cause in _OF_SETTINGS and (field := _unreplaced_field(target)):
        return f"the {field} has a $(NAME) that nothing has replaced; {DEFINE_EARLIER}"
    if failure.cause is Cause.TLS_PLAINTEXT and target.tls_settings:
        return f"turn TLS on at the server, or off in {', '.join(target.tls_settings)}"
    # MongoDB's own hint is for a URL.
    is_mongodb_host = target.scheme.name == "mongodb" and Step.CONFIRM_PROTOCOL in plan.steps
    if failure.cause is Cause.AUTH_REFUSED and (not failure.hint or is_mongodb_host):
        names = ", ".join(target.settings)
        return f"check the credentials in {names}, and that the account exists"
    return ""


def _unreplaced_field(target: Target) -> str:
    """Return the part of the login that contains `$(NAME)`, or ""."""
    fields = {
        "user": target.login_user,
        "password": target.password.reveal(),
        "database": percent_decoded(target.path),
    }
    return next((field for field, text in fields.items() if re.search(UNREPLACED, text)), "")


def _with_way_out(target: Target, plan: Plan, attempt: Attempt, failure: Verdict) -> Verdict:
    """Return a failure whose hint shows how to ask less of a server that `auto` has found."""
    if attempt.accepted:
        # A written target ends the default, so the other servers need `auto`.
        written = advice.written_form(target)
        failure = _with_place(failure, f"the targets auto and {written}")
        is_empty = failure.cause is Cause.MISSING_OBJECT and target.scheme.name == "postgresql"
        if (failure.cause in WRITE_CAUSES or is_empty) and target.expects_writes:
            # Each setting for the server needs its own target.
            named = [f"env({name})" for name in target.found_in if advice.can_be_named(name)]
            targets = listed(["auto", *(named[: advice.MAX_NAMED_SETTINGS] or [written])])
            way_out = f"if the application only reads here, write the targets {targets}"
            return _with_more(failure, way_out)
        if failure.cause in _OF_SETTINGS and plan.is_main:
            # Dropping the server would only hide the wrong setting.
            return failure
    if not plan.may_be_ignored:
        return failure
    way_out = f"if the application can start without it, {advice.ignoring(target)}"
    return _with_more(failure, way_out)


def _with_place(failure: Verdict, place: str) -> Verdict:
    """Return a failure whose hint shows the target on which its options belong.

    So "add #index=NAME" becomes "add the targets auto and env(ES_URL)#index=NAME".
    """
    before_option = r"(?<=add )(?=#)|(?<=with )(?=#)"
    return failure.replace(hint=re.sub(before_option, lambda _: place, failure.hint))


def _with_more(failure: Verdict, more: str) -> Verdict:
    """Return a failure with more advice after its hint, or after the first step for its cause."""
    assert failure.cause
    remedy = failure.hint or FIRST_STEPS.get(failure.cause, f"run `precheck help {failure.cause}`")
    return failure.replace(hint=f"{remedy}; {more}")

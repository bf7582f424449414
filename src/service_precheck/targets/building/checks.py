"""Let the schemes check their targets, and add their notes. The functions raise UsageError."""

from service_precheck.connections.formats.credentials import UNENCODED
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError
from service_precheck.system import extras
from service_precheck.targets.masking import redacted, secrets_in
from service_precheck.targets.options import proxies
from service_precheck.targets.options.security import wants_tls
from service_precheck.targets.syntax.template import TargetTemplate
from service_precheck.targets.target import Form, Target

from .options import blaming_plugin
from .secrets import check_in_target, secret_in
from .variables import Variables


def checked(target: Target, template: TargetTemplate, variables: Variables) -> Target:
    """Return a valid target with its notes, and with the secrets from its variables."""
    secrets = list(target.secrets)
    in_addresses: list[str] = []
    for variable in template.variables:
        check_in_target(variable, target, variables)
        secret = secret_in(variable, variables)
        if variable.is_address:
            in_addresses += filter(None, secrets_in(secret))
        elif len(secret) >= 3:
            # As in `keep_secret`, almost every text contains a shorter value.
            secrets.append(secret)
    target = target.replace(secrets=tuple(secrets))
    if errors := _errors(target):
        if target.scheme.form != Form.PATH and "@" in target.path + target.query:
            # The messages might repeat a part of a password as a path.
            raise UsageError(UNENCODED)
        own = _errors_of_typed_options(target, template)
        marked = (
            error._replace(kind=ErrorKind.OWN_TEXT) if error in own else error for error in errors
        )
        raise UsageError(*redacted(marked, (*target.secrets, *in_addresses)))
    with blaming_plugin(target.scheme):
        notes = target.scheme.notes(target) if target.scheme.notes else ()
    return target.replace(notes=(*target.notes, *notes))


def _errors(target: Target) -> tuple[InvalidInput, ...]:
    try:
        with blaming_plugin(target.scheme):
            return target.scheme.errors(target)
    except UsageError as error:
        return error.errors


def _errors_of_typed_options(target: Target, template: TargetTemplate) -> list[InvalidInput]:
    """Return the errors that the typed options have alone, as `#privilege=insert` does.

    A missing user is not among them, because another URL could have one.
    """
    typed = {option.name for option in template.options if not option.variables}
    given = tuple(pair for pair in target.given if pair[0] in typed)
    alone = Target(target.scheme, host=target.host, port=target.port, path="/", given=given)
    return [error for error in _errors(alone) if error.kind is not ErrorKind.CREDENTIALS]


def check_for_probing(target: Target, template: TargetTemplate, variables: Variables) -> None:
    """Reject a target if this process lacks a package or a secret that its probe needs."""
    problems = []
    if missing := extras.missing("this target", target.scheme.requires(target)):
        problems.append(InvalidInput(missing.problem, missing.remedy))
    if target.password.reveal() == "***":
        problem = "the password is ***, so it was probably masked"
        advice = "in SQLAlchemy, url.render_as_string(hide_password=False)"
        correction = f"write the real password ({advice})"
        problems.append(InvalidInput(problem, correction, kind=ErrorKind.CREDENTIALS))
    problems += variables.missing_secrets(template.options)
    if problems:
        raise UsageError(*problems)
    if proxies.PROXY in target.scheme.options:
        proxies.check_variables(target, variables.values, wants_tls(target))

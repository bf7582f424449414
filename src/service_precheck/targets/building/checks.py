"""Let the schemes check their targets, and add their notes. The functions raise UsageError."""

import re
from collections.abc import Iterator

from service_precheck.connections.formats.credentials import UNENCODED
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError
from service_precheck.core.secrets import NO_PASSWORD
from service_precheck.core.text import percent_decoded
from service_precheck.system import extras
from service_precheck.targets.masking import redacted, secrets_in
from service_precheck.targets.options import proxies
from service_precheck.targets.options.security import wants_tls
from service_precheck.targets.target import Form, Target
from service_precheck.targets.templates.template import Place, TargetTemplate, Variable

from .options import blaming_plugin
from .variables import Variables, shown_secret


def checked(target: Target, template: TargetTemplate, variables: Variables) -> Target:
    """Return a valid target with its notes, and with the secrets from its variables."""
    secrets = list(target.secrets)
    in_addresses: list[str] = []
    for variable in template.variables:
        if not (secret := variables.secret(variable)):
            continue
        if variable.place is Place.ADDRESS:
            in_addresses += secrets_in(secret)
        elif not _is_masked(variable, secret, target):
            raise shown_secret(variable)
        elif len(secret) >= 3:
            # As in `keep_secret`, almost every text contains a shorter value.
            secrets.append(secret)
    target = target.replace(secrets=tuple(secrets))
    if errors := _errors(target):
        errors = tuple(_with_blame(errors, target, template))
        if target.scheme.form is not Form.PATH and "@" in target.path + target.query:
            # The messages might repeat a part of a password as a path.
            raise UsageError(UNENCODED._replace(kind=errors[0].kind))
        raise UsageError(*redacted(errors, (*target.secrets, *filter(None, in_addresses))))
    with blaming_plugin(target.scheme):
        notes = target.scheme.notes(target) if target.scheme.notes else ()
    return target.replace(notes=(*target.notes, *notes))


def _is_masked(variable: Variable, secret: str, target: Target) -> bool:
    """Return True if the output masks a secret variable. `single` has judged paths and options."""
    if variable.place is Place.USER:
        return target.user_may_be_token()
    if variable.place not in (Place.PARAMETER, Place.SETTING):
        return True
    if variable.parameter in dict(target.parameters):
        return variable.parameter not in target.scheme.query
    # The reader has ignored the parameter, or has made it a field or an option.
    shown = percent_decoded(f"{target} {target.notes}").lower()
    return not any(word in shown for word in re.findall(r"\w+", secret.lower()) or [secret])


def _errors(target: Target) -> tuple[InvalidInput, ...]:
    try:
        with blaming_plugin(target.scheme):
            return target.scheme.errors(target)
    except UsageError as error:
        return error.errors


def _with_blame(
    errors: tuple[InvalidInput, ...], target: Target, template: TargetTemplate
) -> Iterator[InvalidInput]:
    """Mark the errors that remain without all that may have come from a variable."""
    places = {variable.place for variable in template.address.variables}
    remaining = _errors(_typed_part(target, template, places))
    for error in errors:
        may_lack_login = error.kind is ErrorKind.CREDENTIALS and Place.ADDRESS in places
        is_own = error in remaining and not may_lack_login
        yield error._replace(kind=ErrorKind.OWN_TEXT) if is_own else error


def _typed_part(target: Target, template: TargetTemplate, places: set[Place]) -> Target:
    """Return a target without the fields and options that a variable may have supplied."""
    typed = {option.name for option in template.options if not option.variables}
    if places <= {Place.USER, Place.PASSWORD}:
        typed |= dict(target.given).keys() - {option.name for option in template.options}
    target = target.replace(given=tuple(pair for pair in target.given if pair[0] in typed))
    if Place.ADDRESS in places:
        target = target.replace(user="", password=NO_PASSWORD, more=())
    has_typed_path = re.search("://.*[/?]", template.address.outline) or Place.ADDRESS not in places
    if not has_typed_path or not places.isdisjoint((Place.PATH, Place.PARAMETER, Place.SETTING)):
        target = target.replace(path="/", query="")
    return target


def check_for_probing(target: Target, template: TargetTemplate, variables: Variables) -> None:
    """Reject a target if this process lacks a package or a secret that its probe needs."""
    problems = []
    if missing := extras.missing("this target", target.scheme.requires(target)):
        is_typed = "://" in template.address.outline
        kind = ErrorKind.OWN_TEXT if is_typed else ErrorKind.OTHER
        problems.append(InvalidInput(missing.problem, missing.remedy, kind=kind))
    if target.password.reveal() == "***":
        problems.append(
            InvalidInput(
                "the password is ***, so it was probably masked",
                "write the real password "
                "(in SQLAlchemy, url.render_as_string(hide_password=False))",
                kind=ErrorKind.OTHER if template.address.variables else ErrorKind.OWN_TEXT,
            )
        )
    problems += variables.missing_secrets(template.options)
    if problems:
        raise UsageError(*problems)
    if proxies.PROXY in target.scheme.options:
        proxies.check_variables(target, variables.values, wants_tls(target))

"""Prove from the manifests that `auto` will end a gate with status 2."""

from service_precheck.arguments import ALLOW_EMPTY, variable
from service_precheck.auto.planning.found_targets import Discovery, discover
from service_precheck.auto.planning.localhost import Surroundings
from service_precheck.auto.planning.rejections import errors_in
from service_precheck.core.errors import InvalidInput
from service_precheck.core.runtime import Runtime
from service_precheck.discovery.servers.addresses import Address, Broken
from service_precheck.stack.lint.findings import Rule
from service_precheck.stack.model.api.injection import is_injected, is_opened
from service_precheck.stack.model.containers.discovered import guessed_targets
from service_precheck.stack.model.containers.gates import gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.shown_settings import ShownSettings, shown_settings
from service_precheck.stack.model.objects.stack import once_per_instance
from service_precheck.stack.model.objects.workloads import Where
from service_precheck.stack.model.routing.localhost import may_open_during_init
from service_precheck.targets.auto import FILE, LOGIN
from service_precheck.targets.target import Target


def proven_errors(container: ResolvedContainer) -> tuple[Rule, list[InvalidInput]]:
    """Return the errors with which a gate exits, whatever the hidden values are."""
    call, settings = gate(container), provable_settings(container)
    if call.auto is None or settings is None or settings.may_hide_switch:
        return Rule.EMPTY, []
    found = discover_in_shown(container, call.auto)
    errors = errors_in(found, call.auto, "", may_be_empty=_may_be_empty(container))
    if any(isinstance(reason, Broken) for reason in found.skipped.values()):
        return Rule.TARGET, errors
    return Rule.EMPTY, [] if settings.may_hide_server else errors


def _may_be_empty(container: ResolvedContainer) -> bool:
    call = gate(container)
    has_option = call.options[ALLOW_EMPTY.name] or variable(ALLOW_EMPTY) in container.environment
    return bool(call.targets or has_option)


def provable_settings(container: ResolvedContainer) -> ShownSettings | None:
    """Return the settings of a gate with `auto`, unless it may get further settings or targets."""
    call = gate(container)
    if call.auto is None or call.auto[FILE] or call.errors or not call.is_complete:
        return None
    return shown_settings(container)


@once_per_instance
def discover_in_shown(container: ResolvedContainer, auto: Target) -> Discovery:
    """Return the servers in the `provable_settings` of a gate, which must have some."""
    settings = shown_settings(container)
    assert settings is not None
    return _discover_in(auto, settings.values, container)


def _discover_in(auto: Target, values: dict[str, str], container: ResolvedContainer) -> Discovery:
    """Return the servers in some variables of a gate. A login does not change which there are."""
    auto = auto.with_option(LOGIN, False)

    def has_no_listener(address: Address) -> bool:
        is_init = container.where is Where.INIT
        return is_init and not may_open_during_init(container.workload, address.port)

    where = Surroundings(Runtime.POD, has_no_listener)
    return discover(values, auto, (), container.workload.pod_names, where=where)


def is_undecided(container: ResolvedContainer) -> bool:
    """Return True if only hidden settings can keep `auto` from ending a gate."""
    call, settings = gate(container), provable_settings(container)
    if call.auto is None or call.errors or not call.is_complete or not is_closed(container):
        return False
    if (settings and not settings.may_hide_server) or proven_errors(container)[1]:
        return False
    has_files = call.env_files or call.auto[FILE]
    if has_files and guessed_targets(call.auto, (), container, env_files=call.env_files):
        return False
    found = _discover_in(call.auto, container.expanded(), container)
    return bool(errors_in(found, call.auto, "", may_be_empty=_may_be_empty(container)))


def is_closed(container: ResolvedContainer) -> bool:
    """Return False if an annotation opens a gate before it reads its targets."""
    return not (is_injected(container.spec) and is_opened(container.workload.template))

"""Build the tree of a template: its groups, and each of its targets."""

import re
from collections.abc import Callable, Mapping
from functools import partial

from service_precheck.connections.connection import Connection
from service_precheck.core.errors import UsageError, invalid, labelled
from service_precheck.core.file_settings import FileSettings
from service_precheck.core.secrets import Password
from service_precheck.targets.common_options import ON_TIMEOUT
from service_precheck.targets.groups import Group, GroupKind, Node, leaves, map_leaves
from service_precheck.targets.options.security import PASSWORD_ENV, USER
from service_precheck.targets.syntax.phrases import read_address
from service_precheck.targets.syntax.template import (
    REFERENCE,
    GroupTemplate,
    Phrase,
    Place,
    TargetTemplate,
    Template,
    option_templates,
)
from service_precheck.targets.target import Target

from . import group_rules, secrets
from .checks import check_for_probing, checked
from .options import read_options
from .single import for_connection, read_single
from .variables import Variables

# Lets the schemes check their targets.
Validate = Callable[[Node], Node]
ForVariable = Callable[[TargetTemplate, Variables, Mapping[str, str], Validate], Node | None]


class Builder:
    """Builds trees with these variables. Its methods raise UsageError.

    probed: True if the targets will be probed. The variables with their passwords must then be
        set, their packages installed, and libpq's variables apply.
    allows_skipping: True if a missing or unusable value is not an error under `#on-timeout=start`.
    for_variable: returns the targets for a whole `env(NAME)`, or None for an ordinary address.
    """

    def __init__(
        self,
        variables: Variables,
        *,
        probed: bool,
        allows_skipping: bool = False,
        for_variable: ForVariable | None = None,
    ) -> None:
        self.variables = variables
        self.probed = probed
        self.for_variable = for_variable
        self.allows_skipping = allows_skipping

    def with_files(self, files: FileSettings) -> Builder:
        """Return a builder that also knows the settings in some files."""
        return Builder(
            Variables(self.variables.environment, self.variables.unknown, files),
            probed=self.probed,
            allows_skipping=self.allows_skipping,
            for_variable=self.for_variable,
        )

    def build(self, template: Template, *, negated: bool = False, may_skip: bool = False) -> Node:
        """Return the target or the group. The flags describe the groups around it.

        `negated` is True inside an odd number of `not` groups, and `may_skip` inside a group with
        `#on-timeout=start`.
        """
        if isinstance(template, GroupTemplate):
            return self._group(template, negated=negated, may_skip=may_skip)
        with labelled(member=template.written):
            node = self._target(template, may_skip=may_skip)
        if negated and group_rules.can_be_gone(node):
            # A driver's URL with several hosts is a group.
            return map_leaves(node, lambda target: group_rules.negated(target, template.written))
        return node

    def from_connection(self, connection: Connection, options: Mapping[str, str | None]) -> Node:
        """Return the target or group for a connection, with options as the user would write them.

        The values are not percent-encoded. A flag has the value None.
        """
        template = TargetTemplate("", Phrase(), option_templates(options))
        return self.checked(for_connection(connection, template.options, self.variables), template)

    def checked(self, node: Node, template: TargetTemplate, *, is_found: bool = False) -> Node:
        """Return the targets for one template, after their schemes have checked them.

        `is_found` is True if `auto` has taken them from the settings, with their passwords.
        """
        places = {variable.place for variable in template.address.variables}
        may_insert_password = is_found or not places.isdisjoint((Place.ADDRESS, Place.PASSWORD))

        def finished(target: Target) -> Target:
            target = checked(target, template, self.variables)
            if self.probed:
                check_for_probing(target, template, self.variables)
            if target.has(PASSWORD_ENV) and self.variables.is_only_in_file(target[PASSWORD_ENV]):
                password = Password(self.variables.values[target[PASSWORD_ENV]])
                user = target.login_user
                target = target.without(PASSWORD_ENV, USER)
                return target.replace(user=user, password=password, is_password_inserted=True)
            if may_insert_password and (target.password or _has_empty_password(target, places)):
                return target.replace(is_password_inserted=True)
            return target

        return map_leaves(node, finished)

    def _target(self, template: TargetTemplate, *, may_skip: bool) -> Node:
        environment = self.variables.values if self.probed else {}
        try:
            if template.whole_variable and self.for_variable:
                validate = partial(self.checked, template=template)
                if node := self.for_variable(template, self.variables, environment, validate):
                    return node
            return self.checked(read_single(template, self.variables, environment), template)
        except UsageError as error:
            return self._skipped(template, error, may_skip=may_skip)

    def _skipped(
        self, template: TargetTemplate, rejection: UsageError, *, may_skip: bool
    ) -> Target:
        """Return the target that replaces one with an unusable value, or raise its errors."""
        from . import own_errors, unusable  # noqa: PLC0415 valid targets do not need them

        self._reject_needless_port(template, rejection)
        own_errors.reject_if_typed(template, rejection, self.variables)
        options = unusable.kept_options(template, self.variables) if self.allows_skipping else ()
        if not self.allows_skipping or not (may_skip or (ON_TIMEOUT.name, "start") in options):
            raise rejection from None
        return unusable.target_for(template, rejection, options, self.variables)

    def _reject_needless_port(self, template: TargetTemplate, rejection: UsageError) -> None:
        """Propose `env(HOST)#table=a` for `env(HOST):80#table=a`, if it leads to the same port."""
        host, colon, _ = template.address.written.removeprefix("tcp://").partition(":")
        if not (colon and REFERENCE.fullmatch(host) and rejection.errors[0].option):
            return
        try:
            port_check = self.build(template._replace(options=()))
            whole = self.build(template._replace(address=read_address(host)))
        except UsageError:
            return
        if any(target.hosts == next(leaves(port_check)).hosts for target in leaves(whole)):
            error = rejection.errors[0]
            problem = f"HOST:PORT does not log in, so it has no option #{error.option}"
            correction = f"write {host} with the same options"
            raise UsageError(error._replace(problem=problem, correction=correction, corrected=host))

    def _group(self, template: GroupTemplate, *, negated: bool, may_skip: bool) -> Group:
        kind = template.kind
        given = read_options(template.options, None, self.variables)
        may_skip |= (ON_TIMEOUT.name, "start") in given
        negated ^= kind is GroupKind.NOT
        members = tuple(
            self.build(member, negated=negated, may_skip=may_skip) for member in template.members
        )
        group = Group(kind, self._need(template), members, given)
        group_rules.check_group(group, template.written)
        return group

    def _need(self, template: GroupTemplate) -> int:
        """Return how many members must be ready."""
        count = len(template.members)
        if template.kind is not GroupKind.ATLEAST:
            return {GroupKind.ALL: count, GroupKind.QUORUM: count // 2 + 1}.get(template.kind, 1)
        for variable in template.number.variables:
            secrets.check_in_option(variable, None, self.variables)
        number = self.variables.fill(template.number).joined()
        if not re.fullmatch("[0-9]{1,6}", number):
            advice = "write atleast(2, A, B, C)"
            raise invalid("atleast( needs a number first", advice, part=template.number.written)
        return int(number)


def _has_empty_password(target: Target, places: set[Place]) -> bool:
    """Return True if a target has a place for a password, but no secret there or anywhere else."""
    expects_password = Place.PASSWORD in places or target.user or target.settings
    # Without a password, a user may count as a token.
    has_other_secret = target.replace(user="").has_credentials()
    return bool(expects_password) and not has_other_secret

"""The values of the environment variables, and the rules for using one in a template."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping

from service_precheck.connections.text import Text
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, similar
from service_precheck.core.file_settings import INCOMPLETE, NO_FILES, FileSettings, Incomplete
from service_precheck.core.text import ECHO_ADDS_LINE_BREAK
from service_precheck.net.addresses import is_address
from service_precheck.system.environment import secret_problem
from service_precheck.targets.option import is_usual_name
from service_precheck.targets.options.security import PASSWORD_ENV
from service_precheck.targets.syntax.template import OptionTemplate, Phrase, Place, Variable

# Kubernetes sets `DB_PORT` to such a value for the Service `db`. The group is the port.
_SERVICE_LINK = r"(?:tcp|udp|sctp)://[\da-f.:\[\]]+:(\d+)"


class Variables:
    """The values that `env(NAME)` sees: those of the `environment`, and else those of the `files`.

    The variables in `unknown` may be set, but we cannot see their values.
    """

    def __init__(
        self,
        environment: Mapping[str, str],
        unknown: Collection[str] = (),
        files: FileSettings = NO_FILES,
    ) -> None:
        self.environment = environment
        self.unknown = unknown
        self.files = files
        self.values = {**files.values, **environment} if files.values else environment

    def is_only_in_file(self, name: str) -> bool:
        """Return True for a setting that a probe would not find in the environment."""
        return name in self.files.values and name not in self.environment

    def problems(self, used: Iterable[Variable]) -> list[InvalidInput]:
        """Return an error for each variable that is missing, or whose value cannot be right."""
        found = (self._problem(variable) for variable in used if variable.name not in self.unknown)
        return [problem for problem in found if problem]

    def fill(self, phrase: Phrase) -> Text:
        """Return a phrase with its values. A field whose value is unknown reads `env(NAME)`.

        Raises UsageError if an address is unknown, or if a variable has one of the `problems`.
        """
        if problems := self.problems(phrase.variables):
            raise UsageError(*problems)
        texts: list[Text] = []
        for part in phrase.parts:
            if isinstance(part, Text):
                texts.append(part)
            elif part.is_address:
                follows_bracket = bool(texts) and texts[-1].outline.endswith("[")
                texts.append(self._address(part, follows_bracket=follows_bracket))
            elif part.name in self.unknown:
                texts.append(part.as_typed())
            else:
                texts.append(Text.value(self.values.get(part.name, part.written)))
        return Text.join(texts)

    def _address(self, variable: Variable, *, follows_bracket: bool) -> Text:
        if variable.name in self.unknown:
            problem = f"the value of {variable.name} is unknown"
            raise UsageError(InvalidInput(problem, kind=ErrorKind.VARIABLE))
        value = self.values[variable.name]
        needs_brackets = ":" in value and is_address(value) and not follows_bracket
        return Text(f"[{value}]" if needs_brackets else value)

    def _problem(self, variable: Variable) -> InvalidInput | None:
        name = variable.name
        if name not in self.values:
            return None if variable.may_be_command else self._unset(variable)
        value = self.values[name]
        if variable.may_be_empty and not value:
            return None
        if reason := secret_problem(value.strip()):
            # With an empty value, most targets would check something else.
            what = "a host or a URL" if variable.is_address else "a value"
            advice = f"set it to {what}, or remove it from the target"
        elif isinstance(value, Incomplete):
            reason, advice = INCOMPLETE, "set that variable, or write ${NAME:-} for an empty text"
        elif (variable.is_address or variable.place is Place.SETTING) and value != value.strip():
            # The application would get the value as it is, and fail after the gate has opened.
            reason = "starts or ends with white space or a line break"
            advice = f"remove it from the value; {ECHO_ADDS_LINE_BREAK}"
        elif variable.is_port and "://" in value and (link := re.fullmatch(_SERVICE_LINK, value)):
            reason = "is not a port number, but a URL that Kubernetes has set for a Service"
            advice = f"write {link[1]} in its place, or set {name} in the container's env"
        else:
            return None
        problem = f"the environment variable {name} {reason}"
        return InvalidInput(problem, advice, part=variable.written, kind=ErrorKind.VARIABLE)

    def _unset(self, variable: Variable) -> InvalidInput:
        name, prefix = variable.name, variable.written.partition("(")[0]
        advice = "set it in the container's env, or add its file with the target auto#file=PATH"
        if self.files.advice:
            advice = f"set it; {self.files.advice}"
        if near := [f"env({known})" for known in similar(name, self.values, "_")]:
            advice = f"did you mean {' or '.join(near)}?"
        # A secret or a query may contain `env(`, too. But it hardly has a name in capitals there.
        is_doubtful = not name.isupper() and not variable.is_address
        shown = "***" if is_doubtful else name
        if is_doubtful or variable.is_in_script:
            advice += f" (if it is not a variable, write {prefix}%28{shown}))"
        problem = f"the environment variable {shown} is not set"
        return InvalidInput(problem, advice, part=variable.written, kind=ErrorKind.UNSET)

    def missing_secrets(self, options: Iterable[OptionTemplate]) -> Iterator[InvalidInput]:
        """Yield an error for each option like `#password-env=NAME` whose variable has no value."""
        for option in options:
            if not option.name.endswith("-env") or option.value is None or option.variables:
                continue
            name = self.fill(option.value).decoded()
            reason = "" if name in self.unknown else secret_problem(self.values.get(name, ""))
            if option.name != PASSWORD_ENV.name and self.is_only_in_file(name):
                reason = "is not set, and this option does not read the files of auto"
            if isinstance(self.values.get(name), Incomplete):
                reason = INCOMPLETE
            if not reason:
                continue
            problem = f"the environment variable {name} {reason}"
            advice = "set it before the gate starts"
            if not is_usual_name(name):
                problem = f"the variable that #{option.name}= names {reason}"
                advice = f"write #{option.name}=NAME"
            elif option.name == "password-env" and name not in self.values and self.files.advice:
                advice = f"set it; {self.files.advice}"
            elif option.name == "password-env" and name not in self.values:
                advice += ", or remove the option if the user has no password"
            elif option.name == "password-env" and not self.values[name]:
                advice += f"; to allow an empty password, write USER:env({name})@HOST instead"
            kind = ErrorKind.VARIABLE if name in self.values else ErrorKind.UNSET
            yield InvalidInput(problem, advice, part=f"#{option.name}=", kind=kind)

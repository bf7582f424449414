"""Walk through a script, and list the commands that it runs.

The walk follows called functions, `for` lists, variables and other shells. It takes every branch,
and passes through a `while` loop once.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from itertools import dropwhile, takewhile, zip_longest
from posixpath import basename, join
from typing import NamedTuple

from tree_sitter import Node

from service_precheck.core.secret_names import is_probably_secret

from .expansion import MAX_VALUE_LENGTH, Scope, sequence
from .syntax import UNKNOWN, TooComplex, children, parse, redirects, source

# A step is a visit to a node, or about 20 characters of text.
MAX_STEPS = 30_000
MAX_DEPTH = 60
SHELLS = ("ash", "bash", "dash", "ksh", "sh", "zsh")
# A redirection to /dev/tcp/HOST/PORT counts as a command with this program.
DEV_TCP = "/dev/tcp"

# These programs run the command that follows their own options.
_WRAPPER = re.compile(r"busybox|dumb-init|env|exec|nohup|npx|retry\w*|sudo|time|timeout|tini")
_WRAPPER_OPTION = re.compile(r"[-\d$]|\w+=|[A-Z]+$")
_ENDLESS = re.compile(r"true|:|sleep \S+|\[ (?:1|true) \]")
_TO_FILE = re.compile(r"[1&]?>>?+ *+(?!&|[\"']?/dev/)")
_LOOPS = ("c_style_for_statement", "for_statement", "while_statement")
_EXPRESSIONS = ("binary_expression", "test_command", "unary_expression")


class Context(NamedTuple):
    """The place of a command in its script.

    goal: True if the script needs the command to succeed, False to fail, and None if unknown.
    is_certain: False if the script may go on without that, or if the words may be wrong.
    is_retried: True in a loop that repeats the command.
    is_conditional: True in a branch that the script may skip.
    is_background: True before a `&`.
    is_inspected: True if a pipe or `$(...)` takes the command's output.
    is_saved: True if the script keeps the command's output in a file or a variable.
    stdin: the text on standard input.
    """

    goal: bool | None = True
    is_certain: bool = True
    is_retried: bool = False
    is_conditional: bool = False
    is_background: bool = False
    is_inspected: bool = False
    is_saved: bool = False
    stdin: str = UNKNOWN

    def __repr__(self) -> str:
        """Return the fields without `stdin`, which may contain a secret."""
        return f"Context{self[:-1]}"

    def negated(self) -> Context:
        """Return the context after a `!`."""
        return self if self.goal is None else self._replace(goal=not self.goal)

    def doubted(self, has_doubt: bool = True) -> Context:
        """Return a context that is not certain if there is a doubt."""
        return self._replace(is_certain=False) if has_doubt else self


@dataclass(frozen=True)
class Command:
    """A program with its expanded arguments. For an assignment, `program` is ""."""

    program: str = field(repr=False)
    arguments: tuple[str, ...] = field(default=(), repr=False)
    context: Context = field(default_factory=Context)
    variables: Mapping[str, str] = field(default_factory=dict, repr=False, hash=False)


class _Jump(Enum):
    """What a command such as `break` or `exit 1` does to a wait."""

    LEAVE = auto()
    FAIL = auto()
    RETRY = auto()


UNREAD = Command(UNKNOWN)


def commands_of(
    words: Sequence[str],
    variables: Mapping[str, str] | None = None,
    files: Mapping[str, str] | None = None,
    may_be_set: Callable[[str], bool] = lambda _: False,
) -> list[Command]:
    """Return the commands that a command line runs, such as `["sh", "-c", SCRIPT]`.

    `files` contains the known files by their paths. See `Scope` for `may_be_set`. If the script is
    too complex, the object UNREAD takes the place of its rest.
    """
    walk = _Walk(dict(variables or {}), dict(files or {}), may_be_set)
    try:
        walk.run(list(words), Context())
    except TooComplex, RecursionError:
        walk.commands.append(UNREAD)
    return walk.commands


class _Walk:
    """The state of a shell during the walk. A method that returns text returns standard output."""

    def __init__(
        self, variables: dict[str, str], files: dict[str, str], may_be_set: Callable[[str], bool]
    ) -> None:
        self.commands: list[Command] = []
        self._scope = Scope(variables, may_be_set, self._substitute, self._spend)
        self._files = files
        self._functions: dict[str, Node] = {}
        self._contexts: list[Context] = []
        self._steps = 0
        # True after a command that may have set any variable, such as `source`.
        self._has_loaded_variables = False

    def run(self, words: list[str], context: Context) -> str:
        """Follow a command whose words are expanded."""
        size = sum(map(len, words)) + len(self._scope.variables)
        self._spend(1 + size // 20)
        if not words:
            return ""
        name, *arguments = words
        program = name if name == DEV_TCP else basename(name)
        if name in self._functions:
            return self._call(words, context)
        if _WRAPPER.fullmatch(program):
            return self._run_wrapped(arguments, context)
        if program in SHELLS:
            return self._run_shell(arguments, context)
        script = self._files.get(name, "")
        if _is_shell_script(name, script):
            self._run_script(script, words, context)
        variables = {} if self._has_loaded_variables else dict(self._scope.variables)
        own_arguments, next_command = _split_waiter(program, arguments)
        self.commands.append(Command(program, tuple(own_arguments), context, variables))
        self.run(next_command, context)
        self._apply_effect(program, arguments, context)
        return self._output(program, arguments, context.stdin)

    def _run_wrapped(self, arguments: list[str], context: Context) -> str:
        """Follow the command after the options of a wrapper, such as `env A=1 COMMAND`."""
        wrapped = list(dropwhile(_WRAPPER_OPTION.match, arguments))
        options = arguments[: -len(wrapped)]
        assigned = dict(word.split("=", 1) for word in options if "=" in word)
        with self._assigning(assigned):
            return self.run(wrapped, context)

    def _call(self, words: list[str], context: Context) -> str:
        """Follow a function. It is undefined meanwhile, which ends any recursion."""
        body = self._functions.pop(words[0])
        outer_arguments = self._scope.arguments
        self._scope.arguments = words
        # A `local` variable gets its old value back, and any other does not.
        with self._branch(only_existing=True):
            output = self._visit(body, context)
        self._functions[words[0]] = body
        self._scope.arguments = outer_arguments
        return output

    def _run_shell(self, arguments: list[str], context: Context) -> str:
        """Follow `sh -c SCRIPT`, `sh FILE`, or a shell that reads standard input."""
        letters, arguments = _split_shell_options(arguments)
        if not arguments or "s" in letters:
            return self._run_script(context.stdin, ["sh", *arguments], context)
        if "c" in letters:
            return self._run_script(arguments[0], arguments[1:], context)
        if arguments[0] in self._files and not arguments[0].endswith(".sh"):
            return self._run_script(self._files[arguments[0]], arguments, context)
        return self.run(arguments, context)

    def _run_script(self, script: str, arguments: list[str], context: Context) -> str:
        """Follow a script in a shell of its own."""
        with self._subshell():
            self._scope.arguments = arguments
            return self._evaluate(script, context)

    def _evaluate(self, script: str, context: Context) -> str:
        self._spend(len(script) // 5)
        return self._visit(parse(script), context._replace(stdin=UNKNOWN))

    def _apply_effect(self, program: str, arguments: list[str], context: Context) -> None:
        """Apply a command that changes the shell's own state, or the known files."""
        match [program, *arguments]:
            case ["." | "source", path, *_] if path in self._files:
                self._evaluate(self._files[path], context)
            case ["eval", *words] if UNKNOWN not in words:
                self._evaluate(" ".join(words), context)
            case ["." | "source" | "eval", *_]:
                self._has_loaded_variables = True
            case ["cp" | "install", *_, path, destination] if path in self._files:
                # The destination may be a file or a folder.
                for copy in (destination, join(destination, basename(path))):
                    self._files[copy] = self._files[path]
            case ["shift", *count]:
                del self._scope.arguments[1 : 1 + len(sequence(count))]
            case ["set", "--", *words]:
                self._scope.arguments = ["sh", *words]
            case ["read", *words]:
                self._read(words, context.stdin)

    def _read(self, words: list[str], stdin: str) -> None:
        """Follow `read`. The last variable gets the rest of the line."""
        names = [word for word in words if word.isidentifier()]
        if not names:
            return
        fields = self._scope.split(stdin.strip())
        last = len(names) - 1
        values = fields[:last]
        rest = " ".join(fields[last:])
        if rest:
            values.append(rest)
        self._scope.variables.update(zip_longest(names, values, fillvalue=UNKNOWN))

    def _output(self, program: str, arguments: list[str], stdin: str) -> str:
        """Return the output of the few programs with which scripts compute addresses."""
        match [program, *arguments]:
            case ["echo", "-n" | "-e", *words] | ["echo", *words]:
                return " ".join(words)
            case ["seq", *bounds]:
                return " ".join(sequence(bounds))
            case ["cat"]:
                return stdin
            case ["cat", path]:
                return self._files.get(path.removeprefix("/var"), UNKNOWN)
            case ["tr", "," | ":" | ";" as separator, " " | r"\n"]:
                return stdin.replace(separator, " ")
            case ["cut", *words]:
                return _cut(words, stdin)
        return UNKNOWN

    def _visit(self, node: Node, context: Context) -> str:
        """Follow any node."""
        self._spend(1)
        context = context.doubted(node.has_error and node.type != "program")
        self._contexts.append(context)
        output = UNKNOWN
        match node.type:
            case "command":
                output = self._command(node, context)
            case "redirected_statement":
                body = node.child_by_field_name("body")
                if any(map(_saves_output, node.children)):
                    context = context._replace(is_saved=True)
                output = self._visit(body, context) if body else self._command(node, context)
            case "test_command":
                self.run(["test", *self._operands(node)[1:-1]], context)
            case "variable_assignment":
                self._assign(node, context)
            case "declaration_command" | "unset_command":
                self._declare(node, context)
            case "function_definition" if body := node.child_by_field_name("body"):
                self._functions[source(node.child_by_field_name("name"))] = body
            case "negated_command":
                self._block(node.children, context.negated())
            case "pipeline":
                output = self._pipeline(node, context)
            case "list":
                self._list(node, context)
            case "if_statement" | "elif_clause":
                self._if(node, context)
            case "case_item" | "else_clause":
                with self._branch():
                    self._block(node.children, context._replace(is_conditional=True))
            case "while_statement":
                self._while(node, context)
            case "for_statement" | "c_style_for_statement":
                self._for(node, context)
            case "subshell":
                with self._subshell():
                    output = self._block(node.children, context)
            case _:
                output = self._block(node.children, context)
        self._contexts.pop()
        return output

    def _block(self, nodes: list[Node], context: Context) -> str:
        """Follow statements one after the other."""
        outputs = []
        for node, following in zip_longest(nodes, nodes[1:]):
            if following and following.type == "&":
                self._visit(node, context._replace(is_background=True))
            elif node.is_named and node.type != "comment":
                outputs.append(self._visit(node, context))
                if node.type in ("if_statement", "list") and self._jumps(node)[_Jump.LEAVE]:
                    context = context._replace(is_conditional=True)
        return outputs[0] if len(outputs) == 1 else UNKNOWN

    def _substitute(self, node: Node) -> str:
        """Follow `$(...)`. Outside a loop, a script that only stores a reply may do without it."""
        context = self._contexts[-1]._replace(goal=None, is_inspected=True)
        if _is_stored(node):
            context = context._replace(is_saved=True).doubted(not context.is_retried)
        with self._subshell():
            return self._block(node.children, context)

    def _command(self, node: Node, context: Context) -> str:
        """Follow a simple command with its assignments and redirections."""
        redirections = list(redirects(node))
        text = "".join(map(source, (node, *redirections)))
        self._spend(len(text) // 20)
        context = context.doubted(self._has_loaded_variables and "$" in text)
        nodes = node.children_by_field_name("name") + node.children_by_field_name("argument")
        words = self._scope.words(nodes)
        output_path = ""
        for redirect in redirections:
            if redirect.type != "file_redirect":
                context = context._replace(stdin=self._here_text(redirect))
                continue
            destinations = self._scope.words(redirect.children_by_field_name("destination"))
            if not destinations:
                continue
            # The grammar takes the arguments after a redirection for further destinations.
            path, *more_arguments = destinations
            words += more_arguments
            if path.startswith(f"{DEV_TCP}/"):
                host_and_port = path.removeprefix(f"{DEV_TCP}/").split("/")
                self.run([DEV_TCP, *host_and_port], context)
            elif redirect.children[0].type == ">":
                output_path = path
        assignments = (child for child in node.children if child.type == "variable_assignment")
        with self._assigning(dict(map(self._assignment, assignments))):
            output = self.run(words, context)
        if output_path:
            self._files[output_path] = output
        # The grammar puts the rest of the line after `<<END` into the redirection.
        for redirect in redirections:
            pipes = [child for child in redirect.children if child.type == "pipeline"]
            rest = pipes + redirect.children_by_field_name("right")
            self._block(rest, context._replace(stdin=output))
        return output

    def _here_text(self, redirect: Node) -> str:
        """Return the text of a here-document or a here-string."""
        parts = {child.type: child for child in redirect.children}
        if "<<<" in parts:
            return self._scope.text(redirect.children[-1])
        is_quoted = source(parts.get("heredoc_start")).startswith(("'", '"', "\\"))
        body = parts.get("heredoc_body")
        return source(body) if is_quoted else self._scope.text(body)

    def _operands(self, node: Node) -> list[str]:
        """Return the words of a test in brackets."""
        if node.type not in _EXPRESSIONS:
            return [self._scope.text(node)]
        words = []
        for child in node.children:
            words += self._operands(child)
        return words

    def _assignment(self, node: Node) -> tuple[str, str]:
        """Return the name and the value in an assignment."""
        value = self._scope.text(node.child_by_field_name("value"))
        appends = any(child.type == "+=" for child in node.children)
        if appends or len(value) > MAX_VALUE_LENGTH:
            value = UNKNOWN
        return source(node.child_by_field_name("name")), value

    def _assign(self, node: Node, context: Context) -> None:
        name, value = self._assignment(node)
        self._scope.variables[name] = value
        if not is_probably_secret(name):
            self.commands.append(Command("", (value,), context, {name: value}))

    def _declare(self, node: Node, context: Context) -> None:
        """Follow `export`, `local` or `unset`."""
        for child in children(node):
            if node.type == "unset_command":
                self._scope.variables[source(child)] = UNKNOWN
            elif child.type == "variable_assignment":
                self._assign(child, context)
            elif "$" in self._scope.text(child):
                self._has_loaded_variables = True

    def _pipeline(self, node: Node, context: Context) -> str:
        stages = children(node)
        output = context.stdin
        if stages and stages[0].type == "negated_command":
            # The grammar attaches the `!` to the first command, but it negates the pipeline.
            stages = children(stages[0]) + stages[1:]
            context = context.negated()
        for stage in stages:
            is_inspected = context.is_inspected or stage != stages[-1]
            output = self._visit(stage, context._replace(stdin=output, is_inspected=is_inspected))
        return output

    def _list(self, node: Node, context: Context) -> None:
        """Follow `A && B` or `A || B`. If one of the two is enough, neither is certain."""
        first, second = node.children[0], node.children[-1]
        # One success is enough for `||` to succeed, and one failure for `&&` to fail.
        is_or = any(child.type == "||" for child in node.children)
        must_fail = context.goal is False
        is_choice = not is_or if must_fail else is_or
        jumps = self._jumps(second)
        insists_on_first = _Jump.FAIL in jumps or _Jump.RETRY in jumps
        if is_choice and not insists_on_first:
            context = context.doubted()
        self._visit(first, context)
        if is_choice or first.type == "test_command":
            with self._branch():
                self._visit(second, context._replace(is_conditional=True))
        else:
            self._visit(second, context)

    def _if(self, node: Node, context: Context) -> None:
        """Follow `if` or `elif`. Its condition is a wait only if the script retries or fails."""
        condition = list(takewhile(lambda child: child.type != "then", node.children))
        rest = node.children[len(condition) :]
        body = list(takewhile(lambda child: not child.type.endswith("_clause"), rest))
        is_wait = context.is_retried or self._may_fail(node)
        self._block(condition, context._replace(goal=None).doubted(not is_wait))
        for branch in (body, rest[len(body) :]):
            with self._branch():
                self._block(branch, context._replace(is_conditional=True))

    def _while(self, node: Node, context: Context) -> None:
        """Follow `while` or `until`. If a loop has several ways out, none of them is certain."""
        condition = node.children_by_field_name("condition")
        body = node.children[-1]
        ways_out = self._jumps(body)[_Jump.LEAVE]
        if self._condition_is_way_out(node, has_other_way=ways_out > 0):
            ways_out += 1
        # A loop without a way out is the container's work, and not a wait.
        context = context._replace(is_retried=ways_out > 0).doubted(ways_out != 1)
        # Only the last statement decides, as in `while CHECK; [ $? != 0 ]`.
        statements = [child for child in children(node) if child in condition]
        self._block(statements[:-1], context._replace(goal=None).doubted())
        must_succeed = node.children[0].type == "until"
        self._block(statements[-1:], context._replace(goal=must_succeed))
        with self._branch():
            self._visit(body, context._replace(goal=None))

    def _condition_is_way_out(self, loop: Node, *, has_other_way: bool) -> bool:
        """Return True if the condition of a loop can end it, and the script then goes on."""
        condition = loop.child_by_field_name("condition")
        if condition is None:
            return True
        if _ENDLESS.fullmatch(source(condition)):
            return False
        if has_other_way and condition.type == "test_command":
            # If the script fails after the loop, the condition only limits the number of attempts.
            return not self._may_fail(loop)
        return True

    def _for(self, node: Node, context: Context) -> None:
        """Follow the body once for each value. With a way out, the loop counts attempts."""
        name = source(node.child_by_field_name("variable"))
        body = node.children[-1]
        values = self._scope.words(node.children_by_field_name("value")) or [UNKNOWN]
        if self._jumps(body)[_Jump.LEAVE]:
            is_counter = all(value.isdecimal() or value == UNKNOWN for value in values)
            is_wait = is_counter and self._may_fail(node)
            context = context._replace(is_retried=True).doubted(not is_wait)
            if is_counter:
                values = [UNKNOWN]
        for value in values:
            self._scope.variables[name] = value
            is_conditional = context.is_conditional or "$" in value
            self._visit(body, context._replace(is_conditional=is_conditional))

    def _may_fail(self, node: Node) -> bool:
        """Return True if a statement, or one of the next two, can end the script with an error."""
        for _ in range(3):
            if _Jump.FAIL in self._jumps(node):
                return True
            following = node.next_named_sibling
            if following is None:
                break
            node = following
        return False

    def _jumps(self, node: Node, *, is_nested: bool = False) -> Counter[_Jump]:
        """Count the jumps in a node. The `break` of a nested loop does not leave the node."""
        self._spend(1)
        jumps: Counter[_Jump] = Counter()
        if node.type == "command":
            match source(node).split():
                case ["break", *levels] if levels or not is_nested:
                    jumps[_Jump.LEAVE] += 1
                case ["exit" | "return", "0"]:
                    jumps[_Jump.LEAVE] += 1
                case ["exit" | "return"]:
                    jumps.update((_Jump.LEAVE, _Jump.FAIL))
                case ["exit" | "return" | "false", *_]:
                    jumps[_Jump.FAIL] += 1
                case ["continue" | "sleep", *_]:
                    jumps[_Jump.RETRY] += 1
        elif node.type not in ("function_definition", "test_command", "variable_assignment"):
            for child in children(node):
                jumps += self._jumps(child, is_nested=is_nested or node.type in _LOOPS)
        return jumps

    @contextmanager
    def _branch(self, *, only_existing: bool = False) -> Iterator[None]:
        """Afterwards, treat the variables that the block has changed as unknown."""
        variables = self._scope.variables
        self._spend(len(variables) // 20)
        before = dict(variables)
        yield
        for name, _ in variables.items() - before.items():
            if name in before or not only_existing:
                variables[name] = UNKNOWN

    @contextmanager
    def _subshell(self) -> Iterator[None]:
        """Afterwards, undo all changes to variables and arguments."""
        outer = self._scope
        self._scope = replace(outer, variables=dict(outer.variables), arguments=[*outer.arguments])
        yield
        self._scope = outer

    @contextmanager
    def _assigning(self, values: dict[str, str]) -> Iterator[None]:
        """Set variables for one command, as in `NAME=VALUE COMMAND`."""
        variables = self._scope.variables
        before = {name: variables[name] for name in values if name in variables}
        variables.update(values)
        yield
        for name in values:
            del variables[name]
        variables.update(before)

    def _spend(self, steps: int) -> None:
        self._steps += steps
        if self._steps > MAX_STEPS or len(self._contexts) > MAX_DEPTH:
            raise TooComplex


def _is_shell_script(path: str, content: str) -> bool:
    if not content:
        return False
    return path.endswith(".sh") or re.match(r"#!.*sh\b", content) is not None


def _split_waiter(program: str, arguments: list[str]) -> tuple[list[str], list[str]]:
    """Return a program's own arguments, and the command in `wait-for-it ... -- COMMAND`."""
    if "wait" not in program or "--" not in arguments:
        return arguments, []
    end = arguments.index("--")
    return arguments[:end], arguments[end + 1 :]


def _split_shell_options(arguments: list[str]) -> tuple[str, list[str]]:
    """Return the letters of a shell's short options, and the arguments after all options."""
    letters = ""
    while arguments and arguments[0].startswith(("-", "+")):
        option, *arguments = arguments
        if option.startswith("--"):
            continue
        letters += option
        if "o" in option:
            # Skip the value, as in `-o pipefail`.
            arguments = arguments[1:]
    return letters, arguments


def _cut(arguments: list[str], stdin: str) -> str:
    """Return the output of `cut -d DELIMITER -f NUMBER`."""
    options = re.fullmatch(r"-d(?P<delimiter>.)-f(?P<number>[1-9])", "".join(arguments))
    if options is None or "$" in stdin:
        return UNKNOWN
    fields = stdin.split(options["delimiter"])
    number = int(options["number"])
    if number > len(fields):
        return UNKNOWN
    return fields[number - 1]


def _saves_output(node: Node) -> bool:
    """Return True for a redirection of standard output to a real file."""
    return node.type == "file_redirect" and bool(_TO_FILE.match(source(node)))


def _is_stored(node: Node) -> bool:
    """Return True if a node is a part of the value in an assignment."""
    parent = node.parent
    while parent and parent.type in ("concatenation", "string"):
        parent = parent.parent
    return parent is not None and parent.type == "variable_assignment"

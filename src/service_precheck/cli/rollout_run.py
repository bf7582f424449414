"""One run of `precheck rollout`: the order of the wait, the output and Helm's end."""

import signal
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from service_precheck.core.errors import UsageError, invalid
from service_precheck.report.output import STDERR, STDOUT
from service_precheck.stack.inputs.api import Api, connected
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.rollout.follow import DEFAULT_TIMEOUT_SECONDS, Ending, Follower, Result
from service_precheck.stack.rollout.output import github
from service_precheck.stack.rollout.output import result as shown
from service_precheck.stack.rollout.output.progress import Lines
from service_precheck.stack.rollout.release import Deployer, Release
from service_precheck.stack.rollout.sources.cluster import Name
from service_precheck.stack.rollout.sources.gitops.commit import Commit
from service_precheck.stack.rollout.sources.gitops.deployer import GitOps
from service_precheck.stack.rollout.sources.helm.aftermath import Aftermath, aftermath
from service_precheck.stack.rollout.sources.helm.command import Command, read_command
from service_precheck.stack.rollout.sources.helm.deployer import Helm
from service_precheck.stack.rollout.sources.helm.process import Process, running
from service_precheck.stack.rollout.sources.helm.queries import Queries
from service_precheck.system import clock

from .printing import print_error, terminal_columns


class Run:
    """Follows a release with the command's options, and prints the progress and the result."""

    def __init__(self, options: Mapping[str, Any], environment: Mapping[str, str]) -> None:
        self._options = options
        self._environment = environment
        self._is_json = options["output"] == "json"
        is_plain = environment.get("TERM") == "dumb"
        self._lines = Lines(print_error, 0 if is_plain else terminal_columns(STDERR))
        self._columns = terminal_columns(STDERR if self._is_json else STDOUT)

    def close(self) -> None:
        """Remove the live line."""
        self._lines.clear()

    def follow(self, api: Api, deployer: Deployer) -> Result:
        """Wait for a release, and print the result for people. Raises UsageError."""
        options = self._options
        limits = {name: options[name] for name in ("timeout", "grace")}
        follower = Follower(api, deployer, self._lines, **limits, logs=not options["no-logs"])
        return self._show(follower.follow())

    def finish(self, result: Result, left: Aftermath | None = None) -> int:
        """Print what follows the result, and return the exit status."""
        if left:
            self._print(shown.last_lines(left, self._columns))
        if self._is_json:
            print(shown.as_json(result, left), flush=True)
        if result.ending.exit_status == 1:
            lines = (*shown.text(result, 0), *(shown.last_lines(left, 0) if left else ()))
            github.report(shown.first_line(result), lines, self._environment)
        return result.ending.exit_status

    def with_commit(self, group: str, name: Name) -> int:
        """Follow a commit through Flux or Argo CD. Return the exit status. Raises UsageError."""
        options = self._options
        commit = Commit(options["revision"])
        timeout = DEFAULT_TIMEOUT_SECONDS if options["timeout"] is None else options["timeout"]
        with connected(options["context"], options["kubeconfig"]) as api:
            namespace = name.namespace or options["namespace"] or api.namespace
            root = Reference(group, name.kind, namespace, name.name)
            deployer = GitOps(root, commit, api.time_of_next_change(), timeout)
            return self.finish(self.follow(api, deployer))

    def with_helm(self, words: Sequence[str]) -> int:
        """Run Helm, and follow its release. Return the exit status. Raises UsageError."""
        command = read_command(words, self._environment)
        if command.changes_nothing:
            with running(words, self._write, self._helm_error) as process:
                ending = Ending.HELM_FAILED if process.wait() else Ending.UP
            return self.finish(self._show(Result(ending, 0)))
        context, kubeconfig = map(command.options.get, ("--kube-context", "--kubeconfig"))
        with connected(context, kubeconfig) as api:
            namespace = command.options.get("--namespace", api.namespace)
            self._check_same_place(namespace=namespace, context=context, kubeconfig=kubeconfig)
            return self._follow_helm(api, command, namespace)

    def _check_same_place(self, **of_helm: str | None) -> None:
        for name, value in of_helm.items():
            if self._options[name] not in (None, value):
                problem = f"--{name} is not the {name} that Helm will use"
                raise invalid(problem, "give it only to Helm, after --")

    def _follow_helm(self, api: Api, command: Command, namespace: str) -> int:
        queries = Queries(command, namespace)
        earlier = queries.history()
        release = Release(namespace, began=api.time_of_next_change())
        with running(command.words, self._write, self._helm_error) as process:
            helm = Helm(process, queries, earlier, release, runs_hooks=command.runs_hooks)
            result = self.follow(api, helm)
            self._stop(process, result)
        left = None
        if result.ending.exit_status == 1:
            try:
                api.begin_round()
                left = aftermath(api, helm, queries, command.release)
            except UsageError as error:
                left = Aftermath([f"Cannot tell which version runs: {error.errors[0].problem}."])
        status = self.finish(result, left)
        if process.received == signal.SIGINT:
            raise KeyboardInterrupt
        return 128 + process.received if process.received else status

    def _stop(self, process: Process, result: Result) -> None:
        """Ask Helm to give up if it is still working, and wait for its end."""
        if process.poll() is None:
            process.interrupt()
            began = clock.monotonic() - result.seconds
            self._lines.wait_for_helm(result.seconds)
            process.wait(lambda: self._lines.tick(clock.monotonic() - began))
            self._lines.clear()

    def _show(self, result: Result) -> Result:
        self._lines.end(result)
        self._print(shown.text(result, self._columns))
        return result

    def _print(self, lines: Iterable[str]) -> None:
        self._write("".join(f"{line}\n" for line in lines))

    def _write(self, text: str) -> None:
        """Print a text for people. With JSON, it goes to the log."""
        self._lines.clear()
        if self._is_json:
            print_error(text)
        else:
            print(text, end="", flush=True)

    def _helm_error(self, text: str) -> None:
        self._lines.clear()
        print_error(text)

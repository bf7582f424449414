"""What must be true after the releases of the story about migrations."""

from harness.cluster.helpers import Namespace, until
from harness.cluster.migrations.deployers import Deployer
from harness.cluster.migrations.story import Releases, Step, sql
from harness.cluster.migrations.versions import FAILING, SLOW, load_images


def tell_story(namespace: Namespace, deployer: Deployer, reports: dict[int, str]) -> Releases:
    """Run the story. Fail at the first early start or blocked pod.

    `reports` has the words in the log of the waiting gate, for the versions SLOW and FAILING.
    """
    releases = Releases(namespace, deployer)

    def wait_for_closed_gate(version: int) -> None:
        until(lambda: reports[version] in releases.gate_log(version), namespace.problems)

    for step in releases.run():
        assert releases.early_starts == set()
        assert releases.blocked_pods == set()
        assert set(namespace.restarts().values()) == {0}
        # The manifest has only the annotation.
        pod = namespace.get("deployment", "shop")["spec"]["template"]["spec"]
        assert pod.keys().isdisjoint({"initContainers", "volumes"})
        if step is Step.SLOW_MIGRATION:
            wait_for_closed_gate(SLOW)
        if step is Step.FAILED_MIGRATION:
            wait_for_closed_gate(FAILING)
    return releases


def assert_safe_releases(namespace: Namespace, deployer: Deployer) -> None:
    """Run the story with the example's golang-migrate, and check the Job after the rollback."""
    load_images(namespace.cluster)
    reports = dict.fromkeys((SLOW, FAILING), "is running or has failed")
    releases = tell_story(namespace, deployer, reports)

    # The old version's Job succeeds, and leaves the failed migration for a person to repair.
    namespace.wait_ready()
    until(lambda: "nothing to do" in releases.job_log(), releases.job_log)
    assert sql(namespace, "SELECT version, dirty FROM schema_migrations") == [str(FAILING), "1"]
    assert releases.pods(FAILING) == []

    # The Job's script also succeeds if the newer migration has not failed.
    sql(namespace, "UPDATE schema_migrations SET dirty = FALSE")
    (pod,) = releases.pods(SLOW)
    assert "nothing to do" in namespace.kubectl("exec", pod.name, "--", "sh", "/app/migrate.sh")

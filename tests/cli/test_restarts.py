"""A hand-written gate exits for fresh variables only if its pod is certain to restart it."""

import pytest

from service_precheck.cli import restarts

HEADING = "# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n"
POD = {"KUBERNETES_SERVICE_HOST": "10.96.0.1"}


@pytest.fixture(autouse=True)
def hosts(tmp_path, monkeypatch):
    """Return a hosts file, which the kubelet has written for the StatefulSet's pod `shop-0`."""
    path = tmp_path / "hosts"
    path.write_text(f"{HEADING}10.1.0.7\tshop-0.shop.prod.svc.cluster.local\tshop-0\n")
    monkeypatch.setattr(restarts, "HOSTS_FILE", str(path))
    return path


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("shop-6d4cf56db6-x7k2p", True),
        ("shop-c96fb8d45-2zq4w", True),
        ("shop-0", True),
        ("migrate-x7k2p", False),
        ("report-29985678-x7k2p", False),
        ("migrate-5d8f9c7b-x7k2p", False),
        ("migrate-3a1f09c2e7-x7k2p", False),
        ("worker-1", False),
        ("", False),
    ],
)
def test_the_name_shows_the_owner(name, expected):
    """The Jobs of a chart often have a hash in their name. A bare pod has no subdomain."""
    assert restarts.is_restarted(None, POD | {"HOSTNAME": name}) == expected


@pytest.mark.parametrize("name", ["ip-10-0-1-23", "spark-pi-exec-1"])
def test_other_numbered_names(name, hosts):
    """These hold even if somebody has replaced the kubelet's hosts file."""
    hosts.write_text("127.0.0.1 localhost\n")
    assert not restarts.is_restarted(None, POD | {"HOSTNAME": name})


def test_the_hosts_network(hosts):
    """The name is then the node's, which Cluster API builds like that of a Deployment's pod."""
    hosts.write_text("# Kubernetes-managed hosts file (host network).\n")
    assert not restarts.is_restarted(None, POD | {"HOSTNAME": "prod-md-0-6d4cf56db6-x7k2p"})


@pytest.mark.parametrize("variables", [{}, POD | {"JOB_COMPLETION_INDEX": "0"}])
def test_compose_and_an_indexed_job(variables):
    """Both have names like those of a StatefulSet."""
    assert not restarts.is_restarted(None, variables | {"HOSTNAME": "shop-0"})

"""A real Prometheus with the configuration and the alerts in `examples/monitoring`."""

import json
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

import yaml

from bench.launch import Failed
from harness.daemon import Daemon
from harness.monitor.shop.scene import ROOT
from harness.ports import free_port
from harness.process import need

from .deployments import START_SECONDS, get

EXAMPLE = ROOT / "examples/monitoring"


@dataclass(frozen=True)
class Alert:
    """An alert that was firing at this time."""

    time: float
    name: str
    pod: str | None


class Prometheus:
    """Scrapes the port of each pod. Each has its own namespace, so that alerts tell them apart."""

    def __init__(self, stack: ExitStack, ports: Mapping[str, int]) -> None:
        config = yaml.safe_load((EXAMPLE / "prometheus.yaml").read_text())
        config["rule_files"] = [str(EXAMPLE / name) for name in config["rule_files"]]
        (job,) = config["scrape_configs"]
        del job["kubernetes_sd_configs"], job["relabel_configs"]
        job["static_configs"] = [
            {"targets": [f"127.0.0.1:{port}"], "labels": {"namespace": pod, "pod": pod}}
            for pod, port in ports.items()
        ]
        folder = Path(stack.enter_context(TemporaryDirectory()))
        (folder / "prometheus.yaml").write_text(yaml.safe_dump(config))
        self._port = free_port()
        server = Daemon(
            need("prometheus", "prometheus"),
            f"--config.file={folder}/prometheus.yaml",
            f"--storage.tsdb.path={folder}/data",
            f"--web.listen-address=127.0.0.1:{self._port}",
        )
        stack.enter_context(server)
        server.wait_until(lambda: get(self._port, "/-/ready", 5).status == 200, START_SECONDS)

    def firing(self) -> list[Alert]:
        """Return the alerts that fire now."""
        reply = get(self._port, "/api/v1/alerts", 30)
        if reply.status != 200:
            raise Failed("Prometheus does not answer")
        return [
            Alert(reply.ended, alert["labels"]["alertname"], alert["labels"].get("namespace"))
            for alert in json.loads(reply.body)["data"]["alerts"]
            if alert["state"] == "firing"
        ]

"""A small healthy release in a cluster, and further objects for it."""

import copy

from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.situations import ago

DAY = 86400


class Shop:
    """The Deployment `orders` and its Service. The release has changed both five seconds ago."""

    def __init__(self) -> None:
        self.snapshot = Snapshot.of("all-is-up")
        self.snapshot.discovery = {}
        own = [i for i in self.snapshot.objects if i["metadata"]["name"].startswith("orders")]
        self.snapshot.objects[:] = [item for item in own if item["kind"] != "Event"]
        self.deployment = self.snapshot.manifest("Deployment", "orders")
        self.service = self.snapshot.manifest("Service", "orders")
        self.pod = self.snapshot.manifest("Pod", "orders")
        self.members = [self.deployment, self.service]
        for item in self.members:
            item["metadata"]["creationTimestamp"] = self.ago(DAY)
            self.applied(item, 5)
        self.pod["metadata"]["creationTimestamp"] = self.ago(4)
        for spec in (self.template["spec"], self.pod["spec"]):
            spec["containers"][0] |= {"image": "shop/orders:2", "ports": [PORT]}
        self.service["spec"]["ports"] = [{"port": 80, "targetPort": "http"}]

    @property
    def template(self) -> Json:
        return self.deployment["spec"]["template"]

    @property
    def manifests(self) -> list[Json]:
        return copy.deepcopy(self.members)

    def ago(self, seconds: float) -> str:
        return ago(self.snapshot, seconds)

    def applied(self, item: Json, age: float) -> None:
        """Set the time of an object's last change."""
        item["metadata"]["managedFields"] = [{"time": self.ago(age)}]

    def add(self, kind: str, name: str, version: str = "v1", *, age: float = 5, **fields) -> Json:
        """Add an object to the cluster and to the release."""
        item = self.add_other(kind, name, version, age=age, **fields)
        self.members.append(item)
        return item

    def add_other(self, kind: str, name: str, version: str, *, age: float = 5, **fields) -> Json:
        """Add an object only to the cluster."""
        metadata = {"name": name, "namespace": "shop", "uid": f"{kind}-{name}"}
        metadata |= {"creationTimestamp": self.ago(age)} | fields.pop("metadata", {})
        item = {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}
        self.snapshot.objects.append(item)
        return item

    def event(self, about: Json, reason: str, message: str = "", age: float = 0) -> Json:
        """Add a warning that has first occurred some seconds ago."""
        involved = {"kind": about["kind"], **{k: about["metadata"][k] for k in ("name", "uid")}}
        times = {"firstTimestamp": self.ago(age), "lastTimestamp": self.ago(0)}
        fields = {"type": "Warning", "reason": reason, "message": message, **times}
        return self.add_other("Event", reason, "v1", involvedObject=involved, **fields)


PORT = {"name": "http", "containerPort": 8080}

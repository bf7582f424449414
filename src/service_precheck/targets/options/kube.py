"""The options of `kube:` targets that code outside the protocol reads."""

from service_precheck.targets.option import Option
from service_precheck.targets.values import FLAG, TEXT

SELECTOR = Option(
    "selector",
    TEXT,
    "choose objects by their labels, such as app=web,tier!=db, instead of by name",
    "",
)
ALL = Option("all", FLAG, "all objects of the kind in the namespace must be ready", False)
ALL_NAMESPACES = Option("all-namespaces", FLAG, "like #all, in all namespaces", False)

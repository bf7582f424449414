"""Name the ConfigMaps and Secrets that may contain a wrong setting, without reading them.

`kinds` is always "configMap", "secret" or both.
"""

from service_precheck.kubernetes.objects import Json, part, parts, text

from .answer import listed
from .pods import Container


def of_variables(specs: list[Json], *kinds: str) -> list[str]:
    """Return the objects that containers get variables from."""
    references = [source for spec in specs for source in parts(spec, "envFrom")]
    references += [part(variable, "valueFrom") for spec in specs for variable in parts(spec, "env")]
    sources = (
        f"{kind.lower()}/{name}"
        for kind in kinds
        for source in references
        if (name := text(source, f"{kind}Ref", "name") or text(source, f"{kind}KeyRef", "name"))
    )
    return list(dict.fromkeys(sources))


def or_sources(container: Container, *kinds: str) -> str:
    """Return the rest of a list that starts with a container's workload: " or secret/db"."""
    mounted = {text(mount, "name") for mount in parts(container.spec, "volumeMounts")}
    files = (
        f"{kind.lower()}/{name}"
        for kind in kinds
        for volume in parts(container.pod.pod, "volumes")
        if text(volume, "name") in mounted
        and (name := text(volume, kind, "name") or text(volume, kind, "secretName"))
    )
    return listed(dict.fromkeys(("", *files, *of_variables([container.spec], *kinds))), "or")

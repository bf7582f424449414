"""Variables and volumes, and the ConfigMaps and Secrets that they refer to."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from .conversion import Fields


class SourceKind(StrEnum):
    """The kinds of objects that provide variables and files."""

    CONFIG_MAP = "ConfigMap"
    SECRET = "Secret"  # noqa: S105


class ConfigData(Fields, frozen=True):
    """The keys of a ConfigMap or a Secret. The inputs put None in the place of encrypted values."""

    data: Mapping[str, str | None] = {}
    string_data: Mapping[str, str | None] = {}
    binary_data: Mapping[str, str | None] = {}


class KeyToPath(Fields, frozen=True):
    """A key that becomes a file."""

    key: str = ""
    path: str = ""


@dataclass(frozen=True)
class Source:
    """A reference to a ConfigMap or a Secret. `key` is "" for all of its keys.

    `items` lists the files of a volume. It is empty if each key becomes a file.
    """

    kind: SourceKind
    name: str
    key: str = ""
    is_optional: bool = False
    items: tuple[KeyToPath, ...] = ()

    def __str__(self) -> str:
        return f"{self.kind.lower()}/{self.name}"


class SourceRef(Fields, frozen=True):
    """The fields of all the forms in which a pod names a ConfigMap or a Secret."""

    name: str = ""
    secret_name: str = ""
    key: str = ""
    optional: bool = False
    items: tuple[KeyToPath, ...] = ()


def _source(config_map: SourceRef | None, secret: SourceRef | None) -> Source | None:
    """Return a reference in its common form."""
    given = secret or config_map
    if given is None:
        return None
    kind = SourceKind.SECRET if secret else SourceKind.CONFIG_MAP
    return Source(kind, given.name or given.secret_name, given.key, given.optional, given.items)


class FieldRef(Fields, frozen=True):
    """A field of the pod, such as `metadata.namespace`."""

    field_path: str = ""


class ResourceFieldRef(Fields, frozen=True):
    """A request or a limit of a container, such as `limits.cpu`."""

    resource: str = ""


class ValueFrom(Fields, frozen=True):
    """The origin of a variable's value."""

    config_map_key_ref: SourceRef | None = None
    secret_key_ref: SourceRef | None = None
    field_ref: FieldRef | None = None
    resource_field_ref: ResourceFieldRef | None = None

    @property
    def is_plain_field(self) -> bool:
        """True for a name, an IP address or a number. An annotation may contain any text."""
        if self.field_ref:
            return "[" not in self.field_ref.field_path
        return self.resource_field_ref is not None


class EnvVar(Fields, frozen=True):
    """An item of `env`."""

    name: str = ""
    value: str | None = None
    value_from: ValueFrom | None = None

    @classmethod
    def from_key(cls, name: str, source: Source, key: str) -> EnvVar:
        """Return the variable that gets one key of a ConfigMap or a Secret."""
        reference = SourceRef(name=source.name, key=key, optional=source.is_optional)
        if source.kind is SourceKind.SECRET:
            return cls(name, value_from=ValueFrom(secret_key_ref=reference))
        return cls(name, value_from=ValueFrom(config_map_key_ref=reference))

    @property
    def source(self) -> Source | None:
        """The key that provides the value, or None."""
        if self.value_from is None:
            return None
        return _source(self.value_from.config_map_key_ref, self.value_from.secret_key_ref)

    @property
    def field_path(self) -> str:
        """The pod's field that provides the value, or ""."""
        if self.value_from is None or self.value_from.field_ref is None:
            return ""
        return self.value_from.field_ref.field_path


class EnvFrom(Fields, frozen=True):
    """An item of `envFrom`."""

    prefix: str = ""
    config_map_ref: SourceRef | None = None
    secret_ref: SourceRef | None = None

    @property
    def source(self) -> Source | None:
        """The object whose keys become variables, or None."""
        return _source(self.config_map_ref, self.secret_ref)


class Projection(Fields, frozen=True):
    """One source of a volume's files."""

    config_map: SourceRef | None = None
    secret: SourceRef | None = None


class Projected(Fields, frozen=True):
    """A volume with several sources."""

    sources: tuple[Projection, ...] = ()


class ClaimRef(Fields, frozen=True):
    """The PersistentVolumeClaim of a volume."""

    claim_name: str = ""


class ImageRef(Fields, frozen=True):
    """The image whose files a volume contains."""

    reference: str = ""


class Volume(Projection, frozen=True):
    """An item of `volumes`."""

    name: str = ""
    projected: Projected | None = None
    persistent_volume_claim: ClaimRef = ClaimRef()
    ephemeral: Fields | None = None
    image: ImageRef | None = None

    @property
    def sources(self) -> list[Source]:
        """The ConfigMaps and Secrets whose keys become the volume's files."""
        projections = self.projected.sources if self.projected else (self,)
        found = (_source(item.config_map, item.secret) for item in projections)
        return list(filter(None, found))


class VolumeMount(Fields, frozen=True):
    """An item of `volumeMounts`."""

    name: str = ""
    mount_path: str = ""
    sub_path: str = ""

    @property
    def folder(self) -> str:
        """The mount path without a slash at its end."""
        return self.mount_path.rstrip("/")

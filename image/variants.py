"""The two images, and the names of their files in `dist`."""

from enum import StrEnum


class Variant(StrEnum):
    """The default image, or the one that adds the extras and two database drivers."""

    DEFAULT = "default"
    FULL = "full"

    def suffixed(self, name: str) -> str:
        """Return this image's form of a tag or a name, such as `0.2.0-full`."""
        return name if self is Variant.DEFAULT else f"{name}-{self}"

    def tag(self, tag: str) -> str:
        """Return this image's form of a tag. For `latest`, that is `full`, not `latest-full`."""
        if self is Variant.FULL and tag == "latest":
            return "full"
        return self.suffixed(tag)

    @property
    def folder(self) -> str:
        """The folder with the OCI layout."""
        return self.suffixed("image")

    @property
    def archive(self) -> str:
        """The tar file with the OCI layout."""
        return f"service-precheck-{self.folder}.tar"

    @property
    def bill(self) -> str:
        """The bill of materials."""
        return f"{self.folder}.spdx.json"

    @property
    def lock_file(self) -> str:
        """The list of all wheels, relative to the project's root."""
        return f"requirements/{self.folder}.txt"

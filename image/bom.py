"""Write the bill of materials: an SPDX 2.3 document that lists all packages in the image."""

import hashlib
import re
from datetime import datetime
from email.utils import parseaddr
from importlib.metadata import PackageMetadata
from pathlib import Path
from urllib.parse import quote

from spdx_tools.common.spdx_licensing import spdx_licensing
from spdx_tools.spdx import model as spdx
from spdx_tools.spdx.writer.json.json_writer import write_document_to_file

from . import conda
from .packages import RELEASE, SUITE, Failed, Package
from .wheels import Wheel

DOCUMENT_ID = "SPDXRef-DOCUMENT"
# The licences of packages whose metadata is ambiguous, according to their licence files.
LICENCES = {
    "argcomplete": "Apache-2.0",
    "botocore": "Apache-2.0",
    "Jinja2": "BSD-3-Clause",
    "pymssql": "LGPL-2.1-or-later",
    "python-dateutil": "Apache-2.0 AND BSD-3-Clause",
    "webencodings": "BSD-3-Clause",
}
# Scanners have no advisories for conda-forge. They look these products up in the NVD instead.
PRODUCTS = {"python": "python:python", "libmpdec": "bytereef:mpdecimal"}


def write(
    path: Path, project: Wheel, digest: str, created: datetime, contents: list[spdx.Package]
) -> None:
    """Validate and write the document for the image with this digest."""
    name, version = project.distribution.name, project.distribution.version
    sha256 = digest.removeprefix("sha256:")
    url = f"pkg:oci/{name}@{quote(digest, safe='')}"
    image = _entry("image", f"{name}-image", version, url, sha256)
    image.primary_package_purpose = spdx.PackagePurpose.CONTAINER
    ours = wheel_entry(project, "all")
    # The checksum of our wheel depends on the times of its files, which the image does not keep.
    ours.checksums = []
    entries = [ours, _operating_system(), *sorted(contents, key=lambda entry: entry.spdx_id)]
    relationships = [spdx.Relationship(DOCUMENT_ID, spdx.RelationshipType.DESCRIBES, image.spdx_id)]
    relationships += [
        spdx.Relationship(image.spdx_id, spdx.RelationshipType.CONTAINS, entry.spdx_id)
        for entry in entries
    ]
    creation = spdx.CreationInfo(
        spdx_version="SPDX-2.3",
        spdx_id=DOCUMENT_ID,
        name=f"{name}-image-{version}",
        document_namespace=f"https://spdx.org/spdxdocs/{name}-image-{version}-{sha256}",
        creators=[spdx.Actor(spdx.ActorType.TOOL, "image.build")],
        created=created,
    )
    document = spdx.Document(creation, packages=[image, *entries], relationships=relationships)
    write_document_to_file(document, str(path))


def package_entry(package: Package | conda.Package, architecture: str) -> spdx.Package:
    """Return the entry for a package of Debian or conda-forge."""
    if isinstance(package, Package):
        return _debian_entry(package, architecture)
    return _conda_entry(package, architecture)


def _operating_system() -> spdx.Package:
    """Return the entry from which a scanner learns whose advisories apply."""
    return spdx.Package(
        spdx_id="SPDXRef-OperatingSystem-debian",
        name="debian",
        version=RELEASE,
        download_location=spdx.SpdxNoAssertion(),
        files_analyzed=False,
        primary_package_purpose=spdx.PackagePurpose.OPERATING_SYSTEM,
    )


def _debian_entry(package: Package, architecture: str) -> spdx.Package:
    # Debian's advisories name the source package, such as `openssl` for `libssl3t64`.
    upstream = quote(f"{package.source}@{package.source_version}", safe="")
    url = (
        f"pkg:deb/debian/{quote(package.name)}@{quote(package.version, safe='')}"
        f"?arch={package.fields['Architecture']}&distro=debian-{RELEASE}&upstream={upstream}"
    )
    sha256 = hashlib.sha256(package.deb.read_bytes()).hexdigest()
    entry = _entry(f"{architecture}-{package.name}", package.name, package.version, url, sha256)
    _, email = parseaddr(package.fields["Maintainer"])
    entry.supplier = spdx.Actor(spdx.ActorType.ORGANIZATION, "Debian", email)
    entry.file_name = package.deb.name
    # Trivy reads the source package from these words.
    entry.source_info = f"built package from: {package.source} {package.source_version}"
    entry.comment = f"The image contains only some files of this package from Debian {SUITE}."
    return entry


def _conda_entry(package: conda.Package, architecture: str) -> spdx.Package:
    name, version = package.name, package.version
    url = (
        f"pkg:conda/{name}@{version}"
        f"?build={package.build}&channel={conda.CHANNEL}&subdir={package.platform}"
    )
    entry = _entry(f"{architecture}-{name}", name, version, url, package.sha256)
    entry.supplier = spdx.Actor(spdx.ActorType.ORGANIZATION, conda.CHANNEL)
    entry.file_name = package.path
    entry.license_declared = spdx_licensing.parse(package.licence)
    cpe = f"cpe:2.3:a:{PRODUCTS[name]}:{version}:*:*:*:*:*:*:*"
    category = spdx.ExternalPackageRefCategory.SECURITY
    entry.external_references.append(spdx.ExternalPackageRef(category, "cpe23Type", cpe))
    return entry


def wheel_entry(wheel: Wheel, architecture: str) -> spdx.Package:
    """Return the entry for a Python package."""
    metadata = wheel.distribution.metadata
    name, version = metadata["Name"].lower().replace("_", "-"), metadata["Version"]
    sha256 = hashlib.sha256(wheel.data).hexdigest()
    url = f"pkg:pypi/{name}@{version}"
    entry = _entry(f"python-{architecture}-{name}", name, version, url, sha256)
    entry.file_name = wheel.filename
    entry.license_declared = spdx_licensing.parse(_licence(metadata))
    return entry


def _licence(metadata: PackageMetadata) -> str:
    """Return the licence of a Python package as an SPDX expression."""
    if "License-Expression" in metadata:
        return metadata["License-Expression"]
    if "License :: OSI Approved :: MIT License" in metadata.get_all("Classifier", ()):
        return "MIT"
    if metadata["Name"] not in LICENCES:
        raise Failed(f"the licence of {metadata['Name']} is unknown; add it to {__name__}.LICENCES")
    return LICENCES[metadata["Name"]]


def _entry(identifier: str, name: str, version: str, url: str, sha256: str) -> spdx.Package:
    category = spdx.ExternalPackageRefCategory.PACKAGE_MANAGER
    return spdx.Package(
        spdx_id=f"SPDXRef-{re.sub(r'[^a-zA-Z0-9.-]', '-', identifier)}",
        name=name,
        version=version,
        download_location=spdx.SpdxNoAssertion(),
        files_analyzed=False,
        checksums=[spdx.Checksum(spdx.ChecksumAlgorithm.SHA256, sha256)],
        external_references=[spdx.ExternalPackageRef(category, "purl", url)],
    )

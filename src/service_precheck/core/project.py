"""The version, and the names under which this project is published."""

VERSION = "0.9.0"

# `make names` sets these two.
REPOSITORY = "OWNER/service-precheck"
IMAGE = "service-precheck"

# Until the project has an owner, the image has no registry, and there is no site.
IS_PUBLISHED = "/" in IMAGE
DEFAULT_IMAGE = f"{IMAGE}:{VERSION}" if IS_PUBLISHED else IMAGE


def site_of(repository: str) -> str:
    """Return the URL of a repository's site on GitHub Pages, with a final slash."""
    owner, name = repository.split("/")
    return f"https://{owner.lower()}.github.io/{name}/"


def documentation(page: str) -> str:
    """Return the URL or the path of a page such as `guides/migrations`."""
    if IS_PUBLISHED:
        return f"{site_of(REPOSITORY)}{page}/"
    return f"docs/{page}.md"

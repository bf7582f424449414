"""Write the names of the repository and the image into the project's files.

    make names REPOSITORY=OWNER/NAME IMAGE=REGISTRY/PATH/service-precheck

You can run this again, also with other names. The examples and pages get the image with the tag of
the current version. After the version has changed, `make names` without names moves this tag.

This removes each paragraph that starts with "Nothing is published yet". If the paragraph ends with
a colon, it also removes the next block of code.
"""

import re
import runpy
import sys
from pathlib import Path
from typing import NamedTuple

from image.chart import chart_of, chart_version
from service_precheck.core.project import site_of

ROOT = Path(__file__).resolve().parent.parent
MODULE = "src/service_precheck/core/project.py"
SUFFIXES = (".md", ".tpl", ".yaml", ".yml")
NOTICE = re.compile(r"^\**Nothing is published yet(?:.*:\n\n```(?s:.*?)```|.*)\n\n", re.MULTILINE)
# The commands that become simpler.
COMMANDS = {
    " install '.[cli]'": " install 'service-precheck[cli]'",
    "PATH-TO-CLONE": "service-precheck",
    " @ git+https://github.com/OWNER/service-precheck": "",
    "git+https://github.com/OWNER/service-precheck": "service-precheck",
}
# At first, the image has the same name as the command. Only the text before it tells them apart.
BEFORE_IMAGE = (
    "image: ",
    "--set image=",
    "newName: ",
    'orValue("") == "',
    'image: "',
    "images:\n  - name: ",
    "COPY --from=",
    "docker build -t ",
    "docker run --entrypoint precheck ",
    "kind load docker-image ",
    "cosign verify ",
)
BEFORE_REPOSITORY = ("uses: ", "https://github.com/", "https://raw.githubusercontent.com/")


class Names(NamedTuple):
    """A repository on GitHub, and an image without a tag."""

    repository: str
    image: str


def main(repository: str, image: str, root: Path = ROOT) -> None:
    """Change the files below `root`. Exit without any change if a name is invalid."""
    module = runpy.run_path(str(root / MODULE))
    if module["IS_PUBLISHED"] and not repository and not image:
        repository, image = module["REPOSITORY"], module["IMAGE"]
    if not re.fullmatch(r"[A-Za-z0-9-]+/[\w.-]+(?<!\.git)", repository, re.ASCII):
        sys.exit(f"{repository!r} is not a repository on GitHub; write REPOSITORY=OWNER/NAME")
    # `lint` and `why` recognise a gate by the last part of this name.
    if not re.fullmatch(r"[a-z0-9-]+[.:][a-z0-9.:-]+(/[a-z0-9._-]+)*/service-precheck", image):
        sys.exit(
            f"{image!r} is not a name for the image; write IMAGE=REGISTRY/PATH/service-precheck,"
            " in lower case and without a tag"
        )
    changed = changes(root, Names(repository, image))
    for path, text in changed.items():
        path.write_text(text)
    print(f"repository  https://github.com/{repository}")
    print(f"image       {image}:{module['VERSION']}")
    print(f"chart       oci://{chart_of(image)}")
    print(f"site        {site_of(repository)}")
    print(f"Changed files: {len(changed)}. Commit them, and continue with RELEASING.md.")


def changes(root: Path, new: Names) -> dict[Path, str]:
    """Return the new text of each file that does not have these names yet."""
    module = runpy.run_path(str(root / MODULE))
    old = Names(module["REPOSITORY"], module["IMAGE"])
    readme = root / "README.md"
    texts = {}
    files = [readme, root / "Dockerfile"]
    for folder in ("deploy", "docs", "examples"):
        files += root.glob(f"{folder}/**/*")
    for path in files:
        if path.suffix in SUFFIXES or path.name == "Dockerfile":
            text = _renamed(path.read_text(), old, new)
            texts[path] = _pinned(text, new.image, module["VERSION"])
    chart = root / "deploy/chart/Chart.yaml"
    texts[chart] = re.sub(
        r"(?m)^version: .*", f"version: {chart_version(module['VERSION'])}", texts[chart]
    )
    # Unlike the guides, the README's installation needs no clone.
    installation = rf"\1 oci://{chart_of(new.image)}"
    texts[readme] = re.sub(r"(helm install service-precheck) .*", installation, texts[readme])
    texts[readme] = _with_absolute_links(texts[readme], new.repository)

    url, site = f"https://github.com/{new.repository}", site_of(new.repository)
    settings = {
        MODULE: {"REPOSITORY": new.repository, "IMAGE": new.image},
        "zensical.toml": {"site_url": site},
        "pyproject.toml": {
            "Documentation": site,
            "Source": url,
            "Issues": f"{url}/issues",
            "Changelog": f"{url}/blob/HEAD/CHANGELOG.md",
        },
    }
    for name, values in settings.items():
        texts[root / name] = _with_values((root / name).read_text(), values)
    return {path: text for path, text in texts.items() if text != path.read_text()}


def _renamed(text: str, old: Names, new: Names) -> str:
    text = NOTICE.sub("", text)
    for unpublished, published in COMMANDS.items():
        text = text.replace(unpublished, published)
    for before in BEFORE_IMAGE:
        text = _replace_name(text, before + old.image, before + new.image)
    for before in BEFORE_REPOSITORY:
        text = _replace_name(text, before + old.repository, before + new.repository)
    return text.replace(" a clone", f" [a clone](https://github.com/{new.repository})")


def _replace_name(text: str, old: str, new: str) -> str:
    """Replace a name, unless it is only the start of a longer one."""
    return re.sub(rf"{re.escape(old)}(?![\w-])", new, text)


def _pinned(text: str, image: str, version: str) -> str:
    """Give an image the tag `VERSION` or `VERSION-full`. Placeholders such as `:TAG` stay."""
    # In a kustomization, `- name:` selects an image with any tag.
    pattern = rf"(?<!- name: ){re.escape(image)}(?::\d[\w.]*\b)?(?P<full>[:-]full)?(?![\w:-])"
    return re.sub(pattern, lambda old: f"{image}:{version}{'-full' if old['full'] else ''}", text)


def _with_absolute_links(readme: str, repository: str) -> str:
    """Return a README whose pictures and links also work on the package index."""
    relative = r"(?!\w+:|#)"
    pictures = f"https://raw.githubusercontent.com/{repository}/HEAD/"
    readme = re.sub(rf"(!\[[^]]*\]\(){relative}", rf"\1{pictures}", readme)
    return re.sub(rf"\]\({relative}", f"](https://github.com/{repository}/blob/HEAD/", readme)


def _with_values(text: str, values: dict[str, str]) -> str:
    """Set each line `KEY = "VALUE"`, even if it is still a comment."""
    for key, value in values.items():
        text = re.sub(rf'^(# )?{key} = ".*"$', f'{key} = "{value}"', text, flags=re.MULTILINE)
    return text


if __name__ == "__main__":
    main(repository=sys.argv[1], image=sys.argv[2])

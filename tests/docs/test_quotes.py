"""Every target in a YAML example is in quotes, because YAML changes some targets without them."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).parents[2]
FILES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
FILES += [path for kind in ("*.md", "*.y*ml") for path in sorted((ROOT / "examples").rglob(kind))]


def documents(path: Path) -> Iterator[tuple[int, str]]:
    """Yield each YAML text in a file with its position."""
    text = path.read_text("utf-8")
    if path.suffix != ".md":
        yield 0, text
    for block in re.finditer(r"^```yaml\n(.*?)^```", text, re.MULTILINE | re.DOTALL):
        yield block.start(1), block[1]


def targets(node: yaml.Node | None) -> Iterator[yaml.ScalarNode]:
    """Yield the arguments of all containers with a gate or a monitor that are not options or
    paths."""
    if isinstance(node, yaml.SequenceNode):
        for child in node.value:
            yield from targets(child)
    elif isinstance(node, yaml.MappingNode):
        fields = {key.value: value for key, value in node.value}
        image = fields.get("image")
        is_gate = isinstance(image, yaml.ScalarNode) and "precheck" in image.value
        words = fields.get("args") if is_gate else None
        if isinstance(words, yaml.SequenceNode):
            yield from (word for word in words.value if word.value[0] not in "-/")
        for value in fields.values():
            yield from targets(value)


def unquoted(path: Path) -> Iterator[tuple[int, int]]:
    """Yield the position of each target without quotes."""
    for start, text in documents(path):
        if "{{" not in text and "precheck" in text:
            for document in yaml.compose_all(text):
                for word in targets(document):
                    if word.style is None:
                        yield start + word.start_mark.index, start + word.end_mark.index


@pytest.mark.parametrize("path", FILES, ids=lambda path: str(path.relative_to(ROOT)))
def test_every_target_is_in_quotes(path: Path) -> None:
    """People copy the examples, and then change the targets in them."""
    text = path.read_text("utf-8")
    assert [text[start:end] for start, end in unquoted(path)] == []

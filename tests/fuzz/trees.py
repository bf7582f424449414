"""Inputs that consist of several files. As in the output of `tail`, each follows `==> NAME <==`."""

import contextlib
import copy
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Any

import yaml

from harness.mutation import mutate
from service_precheck.formats.text import InvalidText
from service_precheck.stack.inputs.documents import load

_HEADER = re.compile(rb"(?m)^==> ((?:\.?\w[\w.-]*/){0,5}\.?\w[\w.-]*) <==\n")
_TEXTS = (
    *("", " ", "\n", "\0", "\x1b[31m", "\u202e", "\u2028", "²", "٣", "İ", "😀", "\\ud83d\\ude00"),
    *("9" * 5000, "a" * 5000, "a." * 2500, " " * 5000, "(" * 2000, "${A:-" * 1000, "../" * 50),
    *(".", "..", "/", "../outside", "*", "**", "[", "{a,b}", "{{", "{{.a}}", "$(A)", "${A}", "$"),
    *("-1", "0", "99999", "%", "%ff", "=", ":", ",", "@", "#", "'", '"', "\\", "//[", "http://["),
)
_VALUES: tuple[object, ...] = (None, True, 0, -1, 1.5, 10**30, [], {}, [None], [[]], [{}], {"": 1})


def seed(name: str) -> bytes:
    """Return an input from the folder `seeds`."""
    return Path(__file__).with_name("seeds").joinpath(f"{name}.txt").read_bytes()


def files_in(tree: bytes) -> dict[str, bytes]:
    """Return the contents of the files by their names."""
    _, *parts = _HEADER.split(tree)
    return dict(zip(map(bytes.decode, parts[::2]), parts[1::2], strict=True))


@contextlib.contextmanager
def unpacked(files: dict[str, bytes]) -> Iterator[None]:
    """Work in a temporary folder with these files. Its parent is temporary too."""
    with tempfile.TemporaryDirectory() as parent:
        top = Path(parent, "top")
        top.mkdir()
        for name, data in files.items():
            # A name may be too long, or belong to both a file and a folder.
            with contextlib.suppress(OSError):
                (top / name).parent.mkdir(parents=True, exist_ok=True)
                (top / name).write_bytes(data)
        with contextlib.chdir(top):
            yield


def change_tree(tree: bytes, random: Random) -> bytes:
    """Change one file. Most changes keep its YAML valid, so that they get past the parser."""
    files = files_in(tree)
    if not files:
        return mutate(tree, random)
    (name,) = random.choices(list(files), [len(data) + 50 for data in files.values()])
    if name.endswith(".yaml") and random.random() < 0.95:
        files[name] = change_yaml(files[name], random)
    else:
        files[name] = mutate(files[name], random) + b"\n"
    return b"".join(b"==> %b <==\n%b" % (name.encode(), data) for name, data in files.items())


def change_text(data: bytes, random: Random) -> bytes:
    """Change a short text, mostly with the characters that have a meaning in some syntax."""
    if random.random() < 0.3:
        return mutate(data, random)
    return _with_trouble(data.decode(errors="replace"), random).encode()


def change_yaml(data: bytes, random: Random) -> bytes:
    """Change the values or the structure of some YAML, and keep its syntax valid."""
    try:
        documents = [document for document, _ in load(data.decode(errors="replace"))]
    except InvalidText:
        return mutate(data, random)
    places = list(_places(documents))
    # A run is slow, so it gets many changes. But one wrong structure can hide all others.
    share = random.choice((0, 0.05, 0.25))
    for parent, key in places:
        is_value = isinstance(parent[key], str | int) and key not in ("apiVersion", "kind")
        if is_value and random.random() < share:
            parent[key] = _with_trouble(str(parent[key]), random)
    # If all copies of a text change together, a reference still finds its object.
    texts = [(parent, key, parent[key]) for parent, key in places if isinstance(parent[key], str)]
    for _, _, old in random.sample(texts, min(len(texts), 2)):
        new = _with_trouble(old, random)
        for parent, key, text in texts:
            if text == old:
                parent[key] = new
    for parent, key in random.sample(places, min(len(places), random.choice((0, 1, 3)))):
        other, other_key = random.choice(places)
        if isinstance(parent, dict) and random.random() < 0.3:
            parent[random.choice((str(other_key), _with_trouble(key, random)))] = parent[key]
        else:
            parent[key] = copy.deepcopy(random.choice((*_VALUES, other[other_key])))
    return yaml.dump_all(documents, Dumper=yaml.CSafeDumper, sort_keys=False).encode()


def _with_trouble(text: str, random: Random) -> str:
    """Replace a text or one of its words, or insert something."""
    spans = [word.span() for word in re.finditer(r"\w+|\b", text)]
    if not spans or random.random() < 0.3:
        return random.choice(_TEXTS)
    start, end = random.choice(spans)
    return text[:start] + random.choice(_TEXTS) + text[end:]


def _places(value: object) -> Iterator[tuple[Any, Any]]:
    """Yield the parent and the key of each part of a value."""
    if isinstance(value, dict | list):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield value, key
            yield from _places(value[key])

"""Read fields of JSON objects.

A missing field counts as empty, and so does a field of the wrong type.
"""

Json = dict[str, object]


def part(value: object, *names: str) -> Json:
    """Return the JSON object at the path `names`, or an empty object if there is none."""
    for name in names:
        value = value.get(name) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}


def parts(value: object, *names: str) -> list[Json]:
    """Return the JSON objects in the list at the path `names`."""
    found = part(value, *names[:-1]).get(names[-1])
    return [item for item in found if isinstance(item, dict)] if isinstance(found, list) else []


def text(value: object, *names: str) -> str:
    """Return the text at the path `names`, or an empty text if there is none."""
    found = part(value, *names[:-1]).get(names[-1])
    return found if isinstance(found, str) else ""


def number(value: object, *names: str, default: int = 0) -> int:
    """Return the integer at the path `names`, or `default` if there is none."""
    found = part(value, *names[:-1]).get(names[-1])
    return found if isinstance(found, int) else default


def values_at(value: object, path: str) -> list[object]:
    """Return the values at a path such as `spec.racks.*.members`, with None for a missing field.

    A `*` means every item of a list or a map.
    """
    if not path:
        return [value]
    name, _, rest = path.partition(".")
    if name != "*":
        return values_at(part(value).get(name), rest)
    items = value if isinstance(value, list) else part(value).values()
    return [found for item in items for found in values_at(item, rest)]

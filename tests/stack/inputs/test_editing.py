"""An insertion into a YAML file keeps every other character."""

from __future__ import annotations

import pytest

from service_precheck.stack.inputs.editing import NotEditable, with_folder


@pytest.mark.parametrize(
    "marked",
    [
        "# ü\n---\nresources:   # mine\n    - 'a'\n«components:\n    - new\n»\n# end\n",
        "resources:\n- ./a\n# - ./b\n«components:\n- ./new\n»",
        "\ufeffresources:\r\n  - a\r\n«components:\r\n  - new\r\n»",
        "resources: [a]«\ncomponents:\n  - new\n»",
        "components:\n  - a # why\n«  - new\n»\n# next\nresources: []\n",
        "components: &list\n- a\n«- new\n»resources: []\n",
        "components: # none\n«  - new\n»  # - a\nresources: []\n",
        "components: [ a«, new», ]\n",
        "components: [«new»]\n",
        "components:\n- a\n«- new\n»text: |\n  no line break",
        "components: [./new/]\n",
        '{"resources": ["a"]«, "components": ["new"]»}',
        "patches:\n- patch: |+\n    a: &x 1\n\n«components:\n- new\n»---\n",
        "a: &x 1\nb: &x 2\n«components:\n  - new\n»...\n",
    ],
)
def test_registration(marked: str) -> None:
    """Only the marked text is new, it follows the file's style, and it is added once."""
    start, _, rest = marked.partition("«")
    new, _, end = rest.partition("»")
    for text in (start + end, start + new + end):
        assert with_folder(text, "components", "new") == start + new + end


@pytest.mark.parametrize("text", ["a: &a [b]\ncomponents: *a", "components: 1", "[a]", "a: ["])
def test_no_reformatting(text: str) -> None:
    """An item does not fit into an alias, or into something that is not a list."""
    with pytest.raises(NotEditable):
        with_folder(text, "components", "new")

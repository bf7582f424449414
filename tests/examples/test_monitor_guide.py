"""The code in the monitor's guide comes from `examples/python`."""

import re
import textwrap
import time
from pathlib import Path

import pytest

from service_precheck import Monitor

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/guides/monitor.md").read_text()

EXAMPLE = re.compile(
    r"^ *<!-- example: (\S+) -->\n( *```python\n.*?)^ *```$", re.MULTILINE | re.DOTALL
)


def test_the_page_shows_the_examples() -> None:
    """Each marked block on the page is a part of the example that it names."""
    blocks = EXAMPLE.findall(PAGE)
    assert blocks
    for name, block in blocks:
        code = textwrap.dedent(block).removeprefix("```python\n")
        assert code in (ROOT / "examples" / "python" / name).read_text()


@pytest.mark.slow
def test_the_check_on_the_page_gives_its_reason() -> None:
    """The example of a check works, and the monitor shows why it fails."""
    (code,) = re.findall(r"```python\n(from service_precheck.plugin.*?)```", PAGE, re.DOTALL)
    health = Monitor("file:///etc/passwd")
    exec(code, {"health": health, "model": None})
    health.start()
    try:
        end = time.monotonic() + 20
        while health["model_loaded"] is not False:
            assert time.monotonic() < end
            time.sleep(0.01)
        (verdict,) = (state.verdict for state in health.states() if state.name == "model_loaded")
        assert verdict is not None
        assert verdict.seen == "the model is still loading"
    finally:
        health.close()

"""The documented target for a model, with a real Ollama."""

import struct
import subprocess
from pathlib import Path

from harness.attempts import Ask
from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need_cached, run
from tests.protocols.recipes import example

GGUF_STRING = 8


def tiny_model() -> bytes:
    """Return a file in version 3 of GGUF, with no tensors and one field. See ggml's gguf.md."""

    def string(text: bytes) -> bytes:
        return struct.pack("<Q", len(text)) + text

    field = string(b"general.architecture") + struct.pack("<I", GGUF_STRING) + string(b"llama")
    return b"GGUF" + struct.pack("<IQQ", 3, 0, 1) + field


def test_only_the_named_model_counts(ask: Ask, tmp_path: Path) -> None:
    """Models with similar names or the same weights do not make the target ready."""
    address = f"127.0.0.1:{free_port()}"
    target = example(("ollama:11434", address))
    program = need_cached("ollama")
    env = {"HOME": str(tmp_path), "OLLAMA_HOST": address, "OLLAMA_NO_CLOUD": "1"}
    (tmp_path / "tiny.gguf").write_bytes(tiny_model())
    (tmp_path / "Modelfile").write_text("FROM ./tiny.gguf\n")

    def ollama(*words: str) -> None:
        subprocess.run([program, *words], cwd=tmp_path, env=env, check=True)

    assert ask(target).cause == "refused"
    with Daemon(program, "serve", env=env) as server:
        server.wait_until(lambda: ask(target).cause == "missing-object", 60)
        for similar in ("llama3", "llama3:8b-text", "llama3.1:8b", "other/llama3:8b"):
            ollama("create", similar)
        assert ask(f"http://{address}/api/tags#contains=llama3:8b").ready
        assert ask(target).cause == "missing-object"
        ollama("create", "llama3:8b")
        assert run(target, "--timeout=30s").status == 0
        ollama("rm", "llama3:8b")
        assert ask(target).cause == "missing-object"

"""Parse shell with tree-sitter-bash, and work around the gaps in its grammar."""

import re
import time
from collections.abc import Iterator
from functools import lru_cache

import tree_sitter_bash
from tree_sitter import Language, Node, Parser

# Takes the place of text that only a running script could know.
UNKNOWN = "${?}"
MAX_SCRIPT_LENGTH = 32_000
# The parser needs quadratic memory for a pipeline, and has a fixed buffer for here-documents.
MAX_PIPES = 300
MAX_HEREDOCS = 16
MAX_PARSE_SECONDS = 0.25
_CHUNK_BYTES = 64

_BASH = Language(tree_sitter_bash.language())
# A redirection after one of these nodes applies to its last command.
_SEQUENCES = ("compound_statement", "list", "negated_command", "pipeline", "subshell")


class TooComplex(Exception):
    """Raised if a script exceeds one of the reader's limits."""


@lru_cache(maxsize=32)
def parse(script: str) -> Node:
    """Return the syntax tree of a script. It has ERROR nodes where the syntax is invalid."""
    _check_size(script)
    # The scanner passes code points to C functions that accept only bytes.
    script = re.sub(r"[^\t\n\r -~]+", UNKNOWN, script)
    # The grammar splits `$A-x.$B/c` into two words, and lacks the operator `<>`.
    script = re.sub(r"\$([A-Za-z_]\w*|\d)", r"${\1}", script).replace("<>", "<")
    # It also needs a command between `!` and a redirection.
    script = re.sub(r"! *(?=[<>] */dev/tcp/)", "! : ", script)
    code = f"{script}\n".encode()
    if len(code) > _CHUNK_BYTES:
        _check_parse_time(code)
    return Parser(_BASH).parse(code).root_node


def _check_size(script: str) -> None:
    if len(script) > MAX_SCRIPT_LENGTH:
        raise TooComplex
    pipes = script.replace("||", "").count("|")
    heredocs = script.replace("<<<", "").count("<<")
    if pipes > MAX_PIPES or heredocs > MAX_HEREDOCS:
        raise TooComplex


def _check_parse_time(code: bytes) -> None:
    """Raise TooComplex if parsing is slow. The recovery from syntax errors takes quadratic time."""
    deadline = time.thread_time() + MAX_PARSE_SECONDS

    def read(offset: int, _point: object) -> bytes:
        if time.thread_time() >= deadline:
            return b""
        return code[offset : offset + _CHUNK_BYTES]

    Parser(_BASH).parse(read)
    if time.thread_time() >= deadline:
        raise TooComplex


def source(node: Node | None) -> str:
    """Return the text of a node, or "" if there is none."""
    if node is None or node.text is None:
        return ""
    return node.text.decode()


def children(node: Node) -> list[Node]:
    """Return the children of a node without keywords, punctuation and comments."""
    return [child for child in node.named_children if child.type != "comment"]


def redirects(node: Node) -> Iterator[Node]:
    """Yield the redirections of a command. The grammar attaches `A && B >x` to the whole list."""
    while True:
        for child in node.children:
            if child.type.endswith("_redirect"):
                yield child
                yield from child.children_by_field_name("redirect")
        parent = node.parent
        if parent is None:
            return
        is_last = parent.type in _SEQUENCES and node.next_named_sibling is None
        if not is_last and parent.type != "redirected_statement":
            return
        node = parent

"""The only reader of shell. It never runs anything.

| module | what it knows |
|---|---|
| `syntax` | how to get a syntax tree from tree-sitter safely |
| `expansion` | which text a word has after quotes and variables |
| `script` | which commands a script runs, and whether they must succeed |
| `tools` | what the arguments of clients and waiters mean |
| `waits` | what a command waits for |
| `suggestions` | which targets replace a command |
"""

"""Targets and probes for the servers that `discovery` finds, for `auto` and `env(NAME)`.

| module | what it does |
|---|---|
| `expand` | replaces `auto` with the servers in this process's settings |
| `files` | reads the files that `#file=` names |
| `found_targets` | builds the servers' targets, with the options of `auto` |
| `login_targets` | decides whether a server gets the password, and builds the targets for that |
| `warnings` | explains a login that the gate does not check |
| `login_probe` | probes such a target; the engine calls only this module |
| `anonymous_probe` | probes a server without credentials |
"""

"""Turn the servers that `discovery` finds into ordinary targets, for `auto` and `env(NAME)`.

    settings  ->  discovery  ->  a plan for each server  ->  ordinary targets  ->  the engine

| part | what it does |
|---|---|
| `planning/` | makes every guess, before the first connection |
| `probes/` | takes the steps of a plan, in each attempt |
| `plan` | is the data between them |
| `advice` | words the ways to correct a guess |
"""

"""Valid and invalid label selectors."""

from __future__ import annotations

SELECTORS = (
    *(
        "app",
        "!app",
        "app=web",
        "app==web",
        "app!=web",
        "app=",
        "a=,b",
        "app = web , tier!= db",
    ),
    *(
        "app in (x)",
        "app in ()",
        "app in(x,y)",
        "app notin ( x , y )",
        "app in (,x)",
        "app in (x,)",
    ),
    *(
        "cpu>4",
        "cpu<10",
        "example.org/app=web",
        "a.example.org/App_1.x-y=W_1.x-y",
        "in in (in)",
    ),
    *("app,!tier,x in (a,b),y=z", f"app={'x' * 63}", "notin", "! app"),
)
INVALID_SELECTORS = (
    ("app web", 1),
    ("app==,,", 7),
    ("app=web,", 9),
    (",app", 1),
    ("=web", 1),
    ("!", 1),
    ("!app=web", 1),
    ("app=web tier=db", 1),
    ("app=web=x", 1),
    ("app=-x", 1),
    ("app=x/y", 1),
    ("app:web", 1),
    ("app=(x)", 1),
    (f"app={'x' * 64}", 1),
    ("Example/app", 1),
    ("/app", 1),
    ("example.org/", 1),
    ("app in x", 1),
    ("app in (x", 1),
    ("app in (x y)", 1),
    ("app in (x,(", 1),
    ("app>x", 1),
    ("app>", 1),
)

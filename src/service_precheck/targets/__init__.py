"""Targets, groups and schemes, and how users write them. Nothing here opens a connection.

    what the user typed  --- syntax/ ---->  Template  -- building/ -->  Target or Group
                                                             ^
                                            the variables, and `connections` for the address

`reading.py`, above this package, takes both steps. `advice/` words the errors, and never decides
whether a text is valid.
"""

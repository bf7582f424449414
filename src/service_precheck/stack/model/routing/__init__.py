"""Where does a connection go? Start with `route`.

Only this folder evaluates selectors, target ports, the host names of pods, and NetworkPolicies.
"""

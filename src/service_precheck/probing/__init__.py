"""What all probes share: how to connect to a target, and how to try its hosts."""

"""Find the object that a host name or a `kube:` target means, or was meant to."""

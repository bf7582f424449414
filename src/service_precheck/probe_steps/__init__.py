"""The steps that many probes share, such as connecting as a target's options require."""

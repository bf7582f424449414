"""Every command, including the gate."""

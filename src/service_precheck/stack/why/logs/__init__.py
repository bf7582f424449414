"""Read the logs of gates and of other programs."""

"""Read the logs of applications."""

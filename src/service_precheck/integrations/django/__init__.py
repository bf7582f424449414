"""A Django app that finds the dependencies in the settings. See `docs/guides/monitor.md`."""

"""A pytest plugin that lets tests wait for their targets. See `docs/guides/compose.md`."""

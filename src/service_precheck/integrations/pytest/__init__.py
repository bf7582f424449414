"""A pytest plugin that lets tests wait for their targets. See `docs/guides/pytest.md`."""

"""Keep watching the dependencies while an application runs."""

"""Our additions to the project that `wagtail start mysite` creates."""

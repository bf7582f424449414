"""The project's WSGI application, and the guide's lines."""

import os

from mysite.wsgi import application

__all__ = ["application"]

if "WITHOUT_MONITOR" not in os.environ:
    from service_precheck.integrations.django.monitor import health

    health.serve(int(os.environ["PORT"]))

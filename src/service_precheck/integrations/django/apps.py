"""The entry in INSTALLED_APPS. It adds `manage.py precheck` and our middleware."""

from django.apps import AppConfig
from django.conf import settings

MIDDLEWARE = "service_precheck.integrations.django.middleware.RequestMiddleware"


class PrecheckConfig(AppConfig):
    """Replaces the default label, which would be `django`."""

    name = "service_precheck.integrations.django"
    label = "service_precheck"

    def ready(self) -> None:
        """Put the middleware first, unless the project has chosen a place for it."""
        if MIDDLEWARE not in settings.MIDDLEWARE:
            settings.MIDDLEWARE = [MIDDLEWARE, *settings.MIDDLEWARE]

"""The entry in INSTALLED_APPS. It only adds `manage.py precheck`."""

from django.apps import AppConfig


class PrecheckConfig(AppConfig):
    """Replaces the default label, which would be `django`."""

    name = "service_precheck.integrations.django"
    label = "service_precheck"

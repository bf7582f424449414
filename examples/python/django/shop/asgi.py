"""uvicorn shop.asgi:application --host 0.0.0.0 --workers 4"""

import os

from django.core.asgi import get_asgi_application

from service_precheck.integrations.django.monitor import health

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")
application = get_asgi_application()
health.serve(8081, app="127.0.0.1:8000")

"""gunicorn shop.wsgi --bind :8000 --workers 4

Servers import this file, but commands such as `migrate` do not. So the monitor starts here.
"""

import os

from django.core.wsgi import get_wsgi_application

from service_precheck.integrations.django.monitor import health

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")
application = get_wsgi_application()
health.serve(8081, app="127.0.0.1:8000")

"""gunicorn shop.wsgi --bind :8000 --workers 4 --preload

Only servers import this file, and no other commands of manage.py. So this is the place to start the monitor.
With --preload, it runs in gunicorn's master process, and answers even while gunicorn replaces all workers.
"""

import os

from django.core.wsgi import get_wsgi_application

from .health import health

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")
application = get_wsgi_application()
health.serve(8081, app="127.0.0.1:8000")

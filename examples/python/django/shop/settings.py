"""The settings of this project.

The monitor finds the database and the cache here. Its endpoints need no entry in `ALLOWED_HOSTS`.
"""

import os

SECRET_KEY = "only-for-this-example"
ALLOWED_HOSTS = ["shop.example"]
INSTALLED_APPS = ["service_precheck.integrations.django"]
MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]
ROOT_URLCONF = "shop.urls"
WSGI_APPLICATION = "shop.wsgi.application"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": "db.shop.svc",
        "NAME": "orders",
        "USER": "app",
        "PASSWORD": os.environ.get("DB_PASSWORD", ""),
    }
}
CACHES = {
    "default": {
        "BACKEND": "django.core.cache.backends.redis.RedisCache",
        "LOCATION": "redis://cache.shop.svc",
    }
}
PRECHECK = {"options": {"cache": {"optional": True}}}

"""The settings of this project.

Only `ALLOWED_HOSTS` concerns the probes: they do not need an entry there.
"""

SECRET_KEY = "only-for-this-example"
ALLOWED_HOSTS = ["shop.example"]
MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]
ROOT_URLCONF = "shop.urls"
WSGI_APPLICATION = "shop.wsgi.application"
CACHES = {
    "default": {
        "BACKEND": "django.core.cache.backends.redis.RedisCache",
        "LOCATION": "redis://cache.shop.svc",
    }
}

"""A Django application that reads the same variables as cookiecutter-django."""

import os

import django
from django.conf import settings
from django.db import connection

database = {
    "ENGINE": "django.db.backends.postgresql",
    "HOST": os.environ["POSTGRES_HOST"],
    "PORT": os.environ["POSTGRES_PORT"],
    "NAME": os.environ["POSTGRES_DB"],
    "USER": os.environ["POSTGRES_USER"],
    "PASSWORD": os.environ["POSTGRES_PASSWORD"],
}
settings.configure(DATABASES={"default": database})
django.setup()
with connection.cursor() as cursor:
    cursor.execute("SELECT upper('welcome')")
    print(cursor.fetchone()[0])

"""A Django project from `startproject`, with our three lines and a view that runs any query."""

import sys
from pathlib import Path

from harness.process import SOURCE, Finished, Gate

SETTINGS = """
import pymysql
from service_precheck import CallLimits
pymysql.install_as_MySQLdb()
INSTALLED_APPS += ["service_precheck.integrations.django"]
ALLOWED_HOSTS = ["*"]
DEBUG = False
"""
IMPORT = "from service_precheck.integrations.django.monitor import health\n"
URLS = """
from django.db import connections
from django.http import HttpResponse
from django.urls import path

@health.track("cache")
def cached(): ...

def query(request):
    connection = connections[request.GET["alias"]]
    if request.GET["sql"] == "leak":
        connection.pool.getconn(30)
    else:
        with connection.cursor() as cursor:
            cursor.execute(request.GET["sql"])
    return HttpResponse()

urlpatterns = [path("", query)]
"""


class DjangoProject:
    """The project `shop` in a folder. `settings` replace those of the template."""

    def __init__(self, folder: Path, **settings: object) -> None:
        self.folder = folder
        with self.python("-m", "django", "startproject", "shop", ".") as program:
            assert program.wait().status == 0, program.stderr
        lines = "".join(f"{name} = {value!r}\n" for name, value in settings.items())
        self.append("settings.py", SETTINGS + lines)
        self.append("urls.py", IMPORT + URLS)

    def append(self, module: str, text: str) -> None:
        with (self.folder / "shop" / module).open("a") as file:
            file.write(text)

    def serve_on(self, port: int) -> None:
        for path in (self.folder / "shop").glob("?sgi.py"):
            path.write_text(f"{IMPORT}{path.read_text()}health.serve({port})\n")

    def python(self, *arguments: str) -> Gate:
        environment = {"PYTHONPATH": str(SOURCE), "HOME": str(self.folder)}
        return Gate(*arguments, command=[sys.executable], cwd=self.folder, env=environment)

    def manage(self, *arguments: str) -> Finished:
        with self.python("manage.py", *arguments) as program:
            return program.wait()

    def shell(self, script: str) -> Finished:
        """Run a script that can use `health`."""
        return self.manage("shell", "--no-imports", "--command", IMPORT + script)

"""Explain the connection strings of databases for which the gate has no scheme, and those that name no protocol.

The gate loads this module only for a text that is neither a target nor a known driver's URL.
"""

from __future__ import annotations

from service_precheck.core.errors import suggestion

from .drivers import with_port
from .groups import Findings
from .services import caveat, features, suggest


def explain(text: str, findings: Findings) -> None:
    """Explain a connection string of .NET, or one of Java without `://`. Add no mistake for any other text."""
    front = text.partition("#")[0]
    if "://" in front:
        return
    if front.startswith("jdbc:oracle:thin:"):
        # `jdbc:oracle:thin:@//HOST:PORT/SERVICE`, and the older form `jdbc:oracle:thin:@HOST:PORT:SID`.
        place = front.rpartition("@")[2].lstrip("/").partition("/")[0]
        host, _, port = place.partition(":")
        where = with_port(host, port.partition(":")[0])
        suggest(text, "there is no scheme for Oracle", "oracle", where, findings)
    elif front.startswith(("jdbc:h2:", "jdbc:sqlite:", "jdbc:hsqldb:", "jdbc:derby:")):
        wrong = "this database is a part of the application, so nothing has to wait for it"
        findings.add(text, wrong, "remove it")
    elif ";" in front:
        _explain_dotnet(text, front, findings)


def _explain_dotnet(text: str, front: str, findings: Findings) -> None:
    """Explain a string such as `Server=db;Port=3306;Database=shop;Uid=app;Pwd=...`."""
    given = (pair.partition("=") for pair in front.split(";"))
    fields = {name.strip().lower(): value.strip() for name, _, value in given}
    names = ("server", "host", "data source")
    place = next((fields[name] for name in names if fields.get(name)), "").removeprefix("tcp:")
    if not place:
        return
    host, _, port = place.partition(",")
    port = fields.get("port", port)
    scheme = {"3306": "mysql", "5432": "postgresql"}.get(port, "")
    if not scheme and "host" in fields:
        scheme = "postgresql"
    if not scheme and not port and "pwd" in fields:
        # The examples of MySQL's drivers use this name, those of SQL Server do not.
        scheme = "mysql"
    wrong = "a connection string of .NET does not name its protocol"
    where = with_port(host, port)
    if not scheme:
        suggest(text, wrong, "sqlserver", where, findings)
        return
    logins = ("uid", "user", "username", "user id")
    user = next((fields[name] for name in logins if name in fields), "")
    login = f"{user}@{where}/{fields.get('database', '')}#password-env=VARIABLE"
    omitted = [feature for feature in features(front, scheme) if not user or feature == "TLS"]
    target = f"{scheme}://{login if user else where}"
    findings.add(text, wrong, suggestion(target) + caveat(*omitted))

"""Templates find the place of a variable without the formats' readers. The two must agree."""

import pytest

from service_precheck.connections import reader
from service_precheck.connections.connection import Connection
from service_precheck.connections.kinds import Format, kind_of
from service_precheck.connections.text import Text
from service_precheck.core.secrets import Password
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.syntax.phrases import read_address
from service_precheck.targets.syntax.template import Place

# The words in capitals are the fields.
STRINGS = (
    "postgresql://USER:PASSWORD@db:1/DATABASE?sslmode=require",
    "postgresql://db?user=USER&password=PASSWORD&dbname=DATABASE",
    "http://USER:PASSWORD@api/health",
    "jdbc:mysql:replication://a,b/DATABASE?user=USER&password=PASSWORD",
    "r2dbc:pool:postgresql://USER:PASSWORD@db/DATABASE",
    "host=db user = USER password='PASSWORD' dbname=DATABASE",
    "mysql:host=db;dbname=DATABASE;user=USER;password=PASSWORD",
    "pgsql:host=db dbname=DATABASE;user=USER password=PASSWORD",
    "USER:PASSWORD@tcp(db:1)/DATABASE?tls=true",
    "mysql://USER:PASSWORD@unix(/run/mysql.sock)/DATABASE",
    'dotnet:postgresql:Host=db;User ID=USER;Password="PASSWORD";Database=DATABASE',
    "cache:6379,user=USER,password=PASSWORD,ssl=true",
    "jdbc:sqlserver://db;user=USER;password={PASSWORD};databaseName=DATABASE",
    "sqlserver://USER:PASSWORD@db:1?database=DATABASE",
    "jdbc:oracle:thin:USER/PASSWORD@//db:1521/shop",
)
FIELDS = ("USER", "PASSWORD", "DATABASE")
SYNTAX = "a'\"}) b=c;d=e,f=g&h=i?j@k:1/l#m%41+\\"


def test_every_format_has_a_string() -> None:
    """Only a bare address has no fields."""
    assert {kind_of(text).format for text in STRINGS} == set(Format) - {Format.BARE}


@pytest.mark.parametrize(
    ("text", "field"), [(text, field) for text in STRINGS for field in FIELDS if field in text]
)
def test_a_variable_changes_only_its_own_field(text: str, field: str) -> None:
    """This is true even if its value contains the syntax of every format."""
    phrase = read_address(text.replace(field, "env(VALUE)"))
    (variable,) = phrase.variables
    assert (variable.place is Place.PASSWORD) == (field == "PASSWORD")

    written = reader.read(Text(text), {})
    expected: dict[str, Connection] = {
        "USER": written._replace(user=SYNTAX),
        "PASSWORD": written._replace(password=Password(SYNTAX)),
        "DATABASE": written._replace(database=SYNTAX),
    }
    assert reader.read(Variables({"VALUE": SYNTAX}).fill(phrase), {}) == expected[field]

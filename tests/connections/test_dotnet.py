"""The connection strings of .NET become targets that require the same, and show no secret."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.core.errors import UsageError
from service_precheck.reading import parse, parse_all
from service_precheck.targets.groups import Node, leaves

PG = "Host=db;Port=5432"
MY = "Server=db;Port=3306"
MS = "Server=db,1433"
JDBC = "jdbc:sqlserver://db"
SAME = rf"""
{PG};Database=shop;Username=app;Password=pw             postgresql://app:pw@db/shop
 SERVER = db ;; User Id = 'app' ; Include Error Detail=true;    postgresql://app@db/app
{PG};Uid=a;Username=app;DB=a;Database=shop              postgresql://app@db/shop
host=a,b:1;port=5432                                    any(postgresql://a, postgresql://b:1)
Host=/run/pg;Port=5432                                  postgresql://localhost#unix-socket=/run/pg
Host=db;Uid=a;Target Session Attributes=ReadWrite       postgresql://a@db/a#role=primary
Host=db;SSL Mode=Disable                                postgresql://db#tls=off
Host=db;SSL Mode=Require                                postgresql://db#insecure
{PG};SslMode=Require;Trust Server Certificate=false     postgresql://db#tls=require
{PG};SslMode=VerifyCA;Trust Server Certificate=true     postgresql://db#tls=require
{PG};SslMode=Disable;SSL Mode=VerifyFull                postgresql://db#tls=require
{PG};SslMode=Disable;SslMode=                           postgresql://db
Host=db;SslMode=VerifyFull;Root Certificate=/ca         postgresql://db#tls=require#ca=/ca
Host=db;Uid=a;Require Auth=ScramSHA256      postgresql://a@db/a#require-auth=scram-sha-256
Host=db;Uid=a;Pwd=b;Channel Binding=Require     postgresql://a:b@db/a#insecure#channel-binding
dotnet:postgresql:Host=::1                              postgresql://[::1]
{MY};Initial Catalog=shop;User=app;Pwd=pw               mysql://app:pw@db/shop
Server=a, b;Port=1;Allow User Variables=true            any(mysql://a:1, mysql://b:1)
Server=db;SslMode=None                                  mysql://db#tls=off#no-key-retrieval
{MY};SslMode=None;AllowPublicKeyRetrieval=True          mysql://db#tls=off
Server=db;SslMode=Required;TlsVersion=Tls13             mysql://db#insecure#min-tls=1.3
{MY};SslMode=VerifyFull;CACertificateFile=/ca           mysql://db#tls=require#ca=/ca
dotnet:mysql:Server=/run/my;Protocol=Unix               mysql://localhost#unix-socket=/run/my
{MS};Database=shop;User ID=sa;Password=pw               {JDBC};database=shop;user=sa;password=pw
Data Source=tcp:db, 14;Persist Security Info=True       {JDBC}:14;encrypt=true
Data Source=db;TrustServerCertificate=True              {JDBC};trustServerCertificate=true
Server=db;Encrypt=False;Integrated Security=false       {JDBC};encrypt=false
Server=db\one;Authentication=Sql Password               {JDBC}\one
dotnet:sqlserver:Server=(local)                         jdbc:sqlserver://localhost
redis:6379,user=app,password=a;b=c,defaultDatabase=3    redis://app:a;b=c@redis/3
a, b:1, abortConnect=false                              any(redis://a, redis://b:1)
cache,ssl=True,sslHost=b,sslProtocols=Tls12|Tls13       rediss://cache:6380#server-name=b
a,serviceName=main,sentinelPassword=pw      redis://a:26379#sentinel=main#sentinel-password=pw
a.redis.cache.windows.net:6380,name=x                   rediss://a.redis.cache.windows.net:6380
dotnet:redis:a.b.redis.azure.net:10000                  rediss://a.b.redis.azure.net:10000
dotnet:redis:redis:6379                                 redis://redis
"""
ERRORS = rf"""
Host=db;Username=app;Password=postgres                  dotnet:postgresql:env(NAME)
Server=db;User Id=sa;TrustServerCertificate=true        does not show which kind of server it is for
{MY};Search Path=shop                                   does not show which kind of server it is for
host=broker;username=app;timeout=10                     does not show which kind of server it is for
Host=clicks;Port=8123;Compress=true                     does not show which kind of server it is for
Data Source=shop.db;Cache=Shared                        does not show which kind of server it is for
db:5432,password=Zq1                                    does not show which kind of server it is for
postgresql:Host=db;Password=Zq1                         dotnet:PROTOCOL:
mysql:Server=db;Pwd=Zq1                                 dotnet:mysql:
dotnet:oracle:Server=db                                 the protocol after dotnet: is unknown
Driver=x;{MS}                                           ODBC
Port=5432;Password=Zq1                                  names no server
{PG};Password=Zq1;Zq2                                   part 4 of the connection string is not valid
{PG};Password='Zq1                                      is not valid
{PG};Password="Zq1"Zq2                                  is not valid
{PG};Username=app PSW=Zq1                               the password is inside part 3
{PG};Password=Zq1;Zq2ssl=Zq3                            does not support the security
{PG};Username=app:Zq1                                   seems to contain a password
{PG};SSL Negotiation=Direct                             needs TLS
{PG};SslMode=Zq1                                        use one of Disable
{PG};Check Certificate Revocation=true                  does not support the security
{PG};GSS Encryption Mode=Require                        does not support the security
{MY};CertificateFile=a.pfx                              does not support the security
{MY};ServerRsaPublicKeyFile=a.pem                       does not support the security
{MY};Protocol=Pipe                                      only over TCP
dotnet:mysql:Server=db,3306                             only a number
{MS};Integrated Security=SSPI                           does not support Windows
Trusted_Connection=True;Server=db                       Windows authentication
{MS};Password=Zq1;Authentication=Active Directory Password      ?authentication=
{MS};HostNameInCertificate=other                        does not support the security
{MS};Encrypt=Strict                                     does not support this encryption mode
Server=(localdb)\one;Database=shop                      not a TCP address
dotnet:sqlserver:Server=db;Port=14                      another protocol
a:6379,password=Zq1,Zq2                                 a host follows the password
a:6379,ssl=yes                                          use one of true, false
a:6379,ssl=true,sslProtocols=Tls13                      does not support the security
a:6379,tunnel=http:proxy                                does not support the security
any(host=a;port=5432;Uid=a;Password=Zq1,Zq2)            write %2C
"""
MARKS = (*";='\"#%$@,(){}\\/?&+: é", "://", "%23", "%2C", "%$%41", "$A", "env(A)", "@tcp(", "Zq")
PASSWORDS = st.lists(st.sampled_from(MARKS), max_size=6).map(lambda marks: f"Zq{''.join(marks)}Zq")
DATABASES = [f"{server};Password={{}};Uid=a@b" for server in (PG, MY, MS)]
REDIS = "db:6379,password={},user=a@b"


def rows(table: str) -> list[list[str]]:
    """Return the two texts on each line of a table."""
    return [re.split("  +", line.strip()) for line in table.strip().split("\n")]


def read(text: str, **variables: str) -> Node:
    """Return the tree of a text with variables."""
    return parse(text, variables)


def shown(text: str, **variables: str) -> str:
    """Return the output about a text: its target with its notes, or else its errors."""
    try:
        node = read(text, **variables)
    except UsageError as error:
        return str(error)
    return f"{node} {[(leaf.name, leaf.notes) for leaf in leaves(node)]}"


@pytest.mark.parametrize(("string", "same"), rows(SAME))
def test_same_target(string: str, same: str) -> None:
    """A string means the same as text, in a variable, with options, and in a group."""
    assert parse(string).spelled() == parse(same).spelled()
    group = read("all(env(A)#timeout=5s, b)", A=string)
    assert group.spelled() == parse(f"all({same}#timeout=5s, b)").spelled()


@pytest.mark.parametrize(("string", "message"), rows(ERRORS))
def test_errors(string: str, message: str) -> None:
    """The gate does not guess a protocol, ignore a demand, or repeat a password."""
    # A variable cannot contain a group. Without an option that needs the login, an unsupported
    # demand in a variable would be only a warning.
    for text in (string,) if string.startswith("any(") else (string, "env(A)#on-auth-refused=fail"):
        with pytest.raises(UsageError, match=re.escape(message)) as caught:
            read(text, A=string)
        assert "zq" not in str(caught.value).lower()


def test_text_around_a_variable() -> None:
    """A prefix names the protocol. Later settings and options replace those in the variable."""
    string = "Host=db;Database=shop;Username=app;SSL Mode=VerifyFull;"
    node = read("dotnet:postgresql:env(A);Database=postgres#insecure", A=string)
    assert node == parse("postgresql://app@db/postgres#insecure")


def test_options_in_the_wrong_place() -> None:
    """The gate would otherwise drop the demand for TLS."""
    assert "options last" in shown(f"{PG};Uid=a;Pwd=b#name=db;SslMode=VerifyFull")
    assert "options last" in shown("a:6379,password=b#name=a,ssl=true")
    assert "contains an option" in shown("env(A)", A=f"{PG};Pooling=true#tls=require")
    assert "%23" in shown(f'{PG};Password="a#1"')


def test_a_string_of_go() -> None:
    """A comma and a = in its password do not make it a string for Redis."""
    assert next(leaves(read("env(A)", A="app:pa,ss=x@tcp(db)/shop"))).password.reveal() == "pa,ss=x"


def test_a_host_named_dotnet() -> None:
    """The prefix does not take HOST:PORT away."""
    assert next(leaves(read("dotnet:env(PORT)", PORT="80"))).port == 80


def test_an_unknown_keyword() -> None:
    """A note gives its position, because its name may be a part of the password."""
    assert "does not know part 3 of the connection string" in shown(f"{PG};Colour=red")


@pytest.mark.parametrize("text", ["dotnet:mysql:env(A)", "env(A),ssl=true", f"{PG};Uid=env(A)"])
def test_a_missing_variable_is_skipped(text: str) -> None:
    """`#on-timeout=start` works as it does for a URL."""
    (target,) = leaves(
        parse_all([(f"{text}#timeout=1s#on-timeout=start", "")], allows_skipping=True)
    )
    assert target.unusable


@pytest.mark.slow
@pytest.mark.parametrize("string", [*DATABASES, REDIS])
@given(password=PASSWORDS)
def test_a_password_in_its_own_variable(string: str, password: str) -> None:
    """No character of the variable ends the password, or changes another setting."""
    text = string.format("env(PW)")
    for written in (text, f"any({text.replace(',', '%2C')}, b)"):
        target = next(leaves(read(written, PW=password)))
        assert (target.host, target.user, target.password.reveal()) == ("db", "a@b", password)


@pytest.mark.slow
@pytest.mark.parametrize("string", DATABASES)
@given(password=PASSWORDS, mark=st.sampled_from("'\""))
def test_a_password_in_quotes(string: str, password: str, mark: str) -> None:
    """The gate reads the same password as the driver, which does not decode `%23`."""
    value = string.format(mark + password.replace(mark, mark * 2) + mark)
    for text in ("env(A)", "any(env(A), b)"):
        assert next(leaves(read(text, A=value))).password.reveal() == password
    inside = read(string.format(f"{mark}a;env(PW){mark}"), PW=password)
    assert next(leaves(inside)).password.reveal() == f"a;{password}"


@pytest.mark.slow
@pytest.mark.parametrize("string", [*DATABASES, REDIS])
@given(password=PASSWORDS)
def test_no_password_shows(string: str, password: str) -> None:
    """No output contains a part of a password, even if it lacks its quotes."""
    value = string.format(password)
    for text in (value, "env(A)", "any(env(A), b)", "dotnet:redis:env(A)", "dotnet:mysql:env(A)"):
        assert "zq" not in shown(text, A=value).lower()


def test_an_unknown_keyword_replaces_no_setting() -> None:
    """`dbname` is libpq's word for `Database`, but Npgsql does not know it."""
    text = "dotnet:postgresql:Host=db;Username=app;Database=shop"
    assert parse(f"{text};dbname=other") == parse(text)

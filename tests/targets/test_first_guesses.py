"""First guesses: the gate does what people mean, or its message shows what to write."""

import re

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.reading import parse_all
from service_precheck.targets.groups import leaves

VALUES = {"DB_HOST": "db", "DB_PORT": "5432"}
# The gate reads the first text as it reads the second.
UNDERSTOOD = r"""
mariadb://app:secret@db/shop            mysql://app:secret@db/shop
opensearch://es                         elasticsearch://es
valkey://cache                          redis://cache
mysql2://app:secret@db/shop?pool=5      mysql://app:secret@db/shop
db+postgresql://app:secret@db/shop      postgresql://app:secret@db/shop
db+mysql+pymysql://app:secret@db/shop   mysql://app:secret@db/shop
trilogy://app:secret@db/shop?pool=5     mysql://app:secret@db/shop
pgx://app:secret@db/shop                postgresql://app:secret@db/shop
pgx5://app:secret@db/shop               postgresql://app:secret@db/shop
ecto://app:secret@db/shop               postgresql://app:secret@db/shop
postgis://app:secret@db/shop            postgresql://app:secret@db/shop
jdbc:postgresql://db:5432/app           postgresql://db:5432/app
http://dex/health#status=200|302|404    http://dex/health#status=200#status=302#status=404
http://api/health#json=status=UP        http://api/health#json=status:UP
env(DB_HOST):env(DB_PORT)               db:5432
mysql:///?unix_socket=/run/my.sock      mysql://localhost#unix-socket=/run/my.sock
mysql://app:pw@tcp(localhost:3306)/db   mysql://app:pw@localhost:3306/db
http://s/status#json=$.value.ready:true  http://s/status#json=value.ready:true
HTTP://api/health                       http://api/health
"""
# The message about the first text contains the second.
EXPLAINED = r"""
file:/tmp/install-finished              file:///tmp/install-finished
/tmp/install-finished                   file:///tmp/install-finished
../done                                 file:///ABSOLUTE/PATH
socket:/run/app                         unix:///run/app
/var/run/docker.sock                    unix:///var/run/docker.sock
localhost:8080/health                   http://localhost:8080/health
db/x#status=204                         http://db/x with the same options
api:8080/healthz?full=1                 http://
http:/api/health                        http://api/health
http//api/health                        http://api/health
htp://api                               http://api
tcp:db:5432                             tcp://HOST:PORT
etcd://http://a:2379                    etcd://HOST:PORT
${DB_HOST}:${DB_PORT}                   env(DB_HOST):env(DB_PORT)
http://$DB_HOST/x                       http://env(DB_HOST)/x
deploy/web                              kube://deploy/web
job://migrate                           kube://job/migrate
k8s://job/migrate                       kube://job/migrate
kube://certificate/nifi-ca              kube://certificate.cert-manager.io/nifi-ca
kube://*/pod                            kube://pod#all-namespaces
exec:python manage.py migrate --check   exec:///PATH
exec:///usr/bin/check --fast            #arg=
exec:///bin/sh                          exec:///bin/sh#arg=-c#arg=COMMAND
db 5432                                 HOST:PORT
db/5432                                 db:5432
db:5432/tcp                             db:5432
/dev/tcp/db/5432                        db:5432
file:///dev/tcp/db/5432                 db:5432
unix:///x.sock:/info                    http://localhost/info#unix-socket=/x.sock
app@db:5432/shop                        postgresql://
app:secret@db:1433                      SCHEME://USER:PASSWORD@HOST
redis:6379/1                            redis://redis:6379/1
zk-0:2181,zk-1:2181/kafka               zookeeper://zk-0:2181,zk-1:2181/kafka
rabbit://app:secret@mq                  did you mean amqp://?
mongo://m                               mongodb://m
PLAINTEXT://kafka:9092                  kafka://kafka:9092
neo4j://graph:7687                      http://graph:7474/
smtp://mail:587                         tls://mail:587#starttls=smtp
bolt://a,b                              http://HOST:7474/
grpc://h:1/my.Service                   #service=NAME
DATABASE_URL=postgres://db/shop         remove the name and the =
{{ .Release.Name }}-db:5432             tpl
cache:7000,ssl=true                     dotnet:redis:
Server=db;Database=shop;Uid=me;Pwd=x    dotnet:mysql:
a:1,b:2                                 any(A, B)
db || cache                             any(A, B)
nc -z db 5432                           one target per argument
pg_isready -h db                        one target per argument
"db"                                    remove them
!db                                     not(TARGET)
or(db, cache)                           all, any
http://api#statis=200                   #status=
http://api#status:200                   #status=
http://api#expect-status-code=200       #status=
http://api#expect-body=ok               #contains=TEXT
tcp://api:1#body=ok                     #expect=TEXT
https://api#skip-verify                 #insecure
http://api#ssl                          https://
redis://cache#ca=/x                     rediss://
rediss://cache#tls                      always uses TLS
https://a#keyfile=k.pem                 #key=PATH
rediss://a#keyfile=k.pem                #cert-key=PATH
tls://h#alpn=h2,http/1.1                #alpn=h2#alpn=http/1.1
mysql://a#cluster=main                  use one of
cassandra://db#keyspace=shop            cassandra://HOST/
postgresql://db#sslmode=disable         #tls=prefer|require|off
redis://cache#role=master               primary
redis://db:tcp://10.96.0.7:6379         the port's number
db:tcp://10.96.0.7:6379                 the port's number
db:5432#table=orders                    mysql:// or postgresql://
postgresql://db#writable                #role=primary?
mysql://db#read-only                    #role=replica?
mongodb://db#readonly                   #role=secondary?
db:5432#required                        only auto needs it
postgresql://db#required                only auto needs it
auto#primary                            env(NAME)#role=primary
mysql://a@db/x#migration-tool=phinx     #column=TABLE.COLUMN or #query=SQL
"""


def pairs(table: str) -> list[list[str]]:
    """Return the two texts on each line of a table."""
    return [re.split("  +", line) for line in table.strip().split("\n")]


@pytest.mark.parametrize(("text", "same"), pairs(UNDERSTOOD))
def test_understood(text: str, same: str) -> None:
    """Such a text needs no correction. It has the same address and options as the usual text."""

    def read(text: str) -> tuple[str, set[str]]:
        (target,) = leaves(parse_all([(text, "")], VALUES))
        return target.address(), {name for name, _ in target.given}

    assert read(text) == read(same)


@pytest.mark.parametrize(("text", "right"), pairs(EXPLAINED))
def test_explained(text: str, right: str) -> None:
    """The message shows what to write, so that nobody has to search for it."""
    with pytest.raises(UsageError) as caught:
        parse_all([(text, "")], VALUES)
    assert any(right in error.correction for error in caught.value.errors)


@pytest.mark.parametrize("mark", ["@", "/", "#", "?", ",", ":", "://", "$", " "])
def test_any_password_in_a_string_for_redis(mark: str) -> None:
    """No part of the password in .NET's connection string counts as a host, a path or an option."""
    with pytest.raises(UsageError) as caught:
        parse_all([(f"cache:7000,password=secret{mark}hidden,ssl=true", "")], VALUES)
    (error,) = caught.value.errors
    assert "secret" not in str(error)
    assert "hidden" not in str(error)

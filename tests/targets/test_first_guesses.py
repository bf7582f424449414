"""What people write first: the gate does what they mean, or its message contains the right target in full."""

from __future__ import annotations

import re

import pytest

from service_precheck.core.errors import OperatorError
from service_precheck.targets.grammar import leaves, parse_all

VALUES = {"DB_HOST": "db", "DB_PORT": "5432"}
# The gate reads the first text as it reads the second.
UNDERSTOOD = r"""
mariadb://app:secret@db/shop            mysql://app:secret@db/shop
opensearch://es                         elasticsearch://es
valkey://cache                          redis://cache
mysql2://app:secret@db/shop?pool=5      mysql://app:secret@db/shop
db+postgresql://app:secret@db/shop      postgresql://app:secret@db/shop
db+mysql+pymysql://app:secret@db/shop   mysql://app:secret@db/shop
ecto://app:secret@db/shop               postgresql://app:secret@db/shop
postgis://app:secret@db/shop            postgresql://app:secret@db/shop
jdbc:postgresql://db:5432/app           postgresql://db:5432
http://dex/health#status=200|302|404    http://dex/health#status=200#status=302#status=404
http://api/health#json=status=UP        http://api/health#json=status:UP
$(DB_HOST):$(DB_PORT)                   db:5432
mysql:///?unix_socket=/run/my.sock      mysql://localhost#unix-socket=/run/my.sock
mysql://app:pw@tcp(localhost:3306)/db   mysql://app:pw@localhost:3306/db
http://s/status#json=$.value.ready:true  http://s/status#json=value.ready:true
HTTP://api/health                       http://api/health
"""
# The message about the first text contains the second.
EXPLAINED = r"""
file:/tmp/install-finished              file:///tmp/install-finished
kube://certificate/nifi-ca              kube://certificate.cert-manager.io/nifi-ca
localhost:8080/health                   http://localhost:8080/health
${DB_HOST}:${DB_PORT}                   $(DB_HOST):$(DB_PORT)
/tmp/install-finished                   file:///tmp/install-finished
deploy/web                              kube://deploy/web
kube://kubeflow/pod                     kube://kubeflow/pod#selector=...
http://web:9000/_health/#body=ok        http://web:9000/_health/#contains=ok
elasticsearch://es#health=green         elasticsearch://es#status=green
exec:python manage.py migrate --check   exec:///usr/local/bin/python#arg=manage.py#arg=migrate#arg=--check
exec:pg_isready                         exec:///usr/bin/pg_isready
exec:/usr/bin/check                     exec:///usr/bin/check
exec:///usr/bin/check --fast            exec:///usr/bin/check#arg=--fast
mssql://sql:1433                        sql:1433
clickhouse://clickhouse:9000            http://clickhouse:8123/ping
smtp://mail                             tcp://mail:25#expect=220
memcached://cache                       tcp://cache:11211#send=version\r\n#expect=VERSION
vault://vault                           http://vault:8200/v1/sys/health
neo4j://neo4j                           http://neo4j:7474/
http://a/health,http://b/health         http://a/health http://b/health
http://a,http://b                       http://a http://b
db 5432                                 db:5432
db: 5432                                db:5432
db/5432                                 db:5432
db:5432/tcp                             db:5432
tcp:db:5432                             tcp://db:5432
http:/api/health                        http://api/health
http//api/health                        http://api/health
api.shop.svc/healthz                    http://api.shop.svc/healthz
api:8080/healthz?full=1                 http://
redis:cache                             redis://cache
app@db:5432/shop                        postgresql://
etcd://http://a:2379                    etcd://a:2379
rabbitmq://mq                           amqp://mq
zk://a,b                                zookeeper://a,b
mongo://m                               mongodb://m
PLAINTEXT://kafka:9092                  kafka://kafka:9092
redis-cluster://cache                   redis://cache
ssl://mqtt:8883                         tls://mqtt:8883
presto://presto:8080                    presto:8080
jdbc:redshift://dw.example.com/x        dw.example.com:5439
jdbc:oracle:thin:@oracle:1521/XE        oracle:1521
zookeeper:2181/kafka                    zookeeper://zookeeper:2181/kafka
zk-0:2181,zk-1:2181/kafka               write zookeeper://zk-0:2181,zk-1:2181/kafka
zk:2181/kafka                           write zookeeper://zk:2181/kafka
DATABASE_URL=postgres://db/shop         postgres://db/shop
DB_HOST=db:5432                         remove the name and the =
db:5432,                                db:5432
{{ .Release.Name }}-db:5432             use tpl for values.yaml
redis:6379,abortConnect=false           write redis://redis:6379
redis:6379,password=x,ssl=True          write rediss://redis:6379#password-env=VARIABLE
postgresql://db#sslmode=disable         write #tls=prefer|require|off
elasticsearch://es/_cluster/health      remove the path
etcd:2379/health                        http://etcd:2379/health
minio:9000/minio/health/live            http://minio:9000/minio/health/live
Server=db;Database=shop;Uid=me;Pwd=x    mysql://me@db/shop#password-env=VARIABLE
ws://api/socket                         http://api/socket
redis://a,b                             any(redis://a, redis://b)
a:1,b:2                                 any(a:1, b:2)
unix:/run/x.sock                        unix:///run/x.sock
/var/run/docker.sock                    unix:///var/run/docker.sock
file://tmp/done                         file:///tmp/done
job/migrate                             kube://job/migrate
job://migrate                           kube://job/migrate
k8s://job/migrate                       kube://job/migrate
pod/web -n shop                         kube://shop/pod/web
kube://pods -l app=web                  kube://pods#selector=app=web
kube://*/pod                            kube://pod#all-namespaces
db cache                                one target per argument
db:1 cache                              db:1 cache
db and cache                            db cache
db || cache                             any(A, B)
db:1 || cache                           any(db:1, cache)
["db", "cache"]                         one target per argument
["db:1", "cache"]                       db:1 cache
any[db, cache]                          any(db, cache)
- db                                    db
"db"                                    db
!db                                     not(db)
or(db, cache)                           any(db, cache)
$DB_HOST                                $(DB_HOST)
http://$DB_HOST/x                       http://$(DB_HOST)/x
http://api#code=200                     http://api#status=200
http://api#ssl                          https://api
redis://cache#role=master               redis://cache#role=primary
mysql://db#role=slave                   mysql://db#role=replica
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
    with pytest.raises(OperatorError) as caught:
        parse_all([(text, "")], VALUES)
    assert any(right in mistake.right for mistake in caught.value.mistakes)


@pytest.mark.parametrize("mark", ["@", "/", "#", "?", ",", ":", "://", "$", " "])
@pytest.mark.parametrize(("more", "scheme"), [("", "redis"), (",ssl=true", "rediss")])
def test_any_password_in_a_string_for_redis(mark: str, more: str, scheme: str) -> None:
    """No part of the password in .NET's connection string counts as a host, a path or an option."""
    with pytest.raises(OperatorError) as caught:
        parse_all([(f"redis:6379,password=secret{mark}hidden{more}", "")], VALUES)
    (mistake,) = caught.value.mistakes
    assert mistake.right == f"write {scheme}://redis:6379#password-env=VARIABLE"
    assert "secret" not in str(mistake)
    assert "hidden" not in str(mistake)

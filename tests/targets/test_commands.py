"""The commands of other tools, as arguments and as targets: the message shows what to write instead."""

from __future__ import annotations

import itertools
import json
import re
import shlex
import subprocess
import time
from pathlib import Path

import pytest

from service_precheck.cli import precheck
from service_precheck.cli.gate import understand
from service_precheck.core.errors import OperatorError, suggestion
from service_precheck.targets.commands import recognized
from service_precheck.targets.grammar import parse_all
from service_precheck.targets.tools import TOOLS
from tests.bed.asking import Ask

# Each command, and the arguments that do the same.
TRANSLATIONS = """
nc -z db 5432 | db:5432
curl 'http://es/h?wait_for_status=yellow&timeout=50s' | http://es/h?wait_for_status=yellow&timeout=50s#status=200-599
nc -zvw2 $DB_HOST ${DB_PORT} | $(DB_HOST):$(DB_PORT)
nc -z -w 30 db 5432 | db:5432#attempt-timeout=30s
ncat -z -w 500ms db 5432 | db:5432
nc -zU -w 30 /run/x.sock | unix:///run/x.sock#attempt-timeout=30s
pg_isready -h db -t 30 | postgresql://db#attempt-timeout=30s
pg_isready -h db -t 3 | postgresql://db
curl --max-time 30 http://db:5432 | postgresql://db:5432#attempt-timeout=30s
nc -zU /run/x.sock | unix:///run/x.sock
nc -nz 10.0.0.1 5432 | 10.0.0.1:5432
nc -zU $SOCKET | unix://$(SOCKET)
redis-cli -h $HOST -p $PORT -n $DB ping | redis://$(HOST):$(PORT)/$(DB)
curl -f --unix-socket /run/docker.sock http://localhost/_ping | http://localhost/_ping#unix-socket=/run/docker.sock#status=200-399
redis-cli -s /run/r.sock -n 2 ping | redis://localhost/2#unix-socket=/run/r.sock
grpc_health_probe -addr=$ADDRESS | grpc://$(ADDRESS)
nslookup $NAME $SERVER | $(NAME)#server=$(SERVER)
nslookup -type=a db.shop | db.shop#type=A
sh -c "until nc -z -w 2 db 5432 && echo ok; do sleep 1; done" | db:5432
sh -c "until printf '.' && nc -z db 5432; do sleep 1; done" | db:5432
sh -c "until (nc -vz db 6543); do sleep 1; done" | db:6543
telnet db 5432 | db:5432
exec nc -z db 5432 | db:5432
sh -c "exec pg_isready -h db" | postgresql://db
exec timeout 60s nslookup db | --timeout 60s db
timeout 60s nslookup db | --timeout 60s db
nslookup db.shop.svc | db.shop.svc
nslookup $(DB_HOST) | $(DB_HOST)
dig +short db | db
getent hosts db | db
getent ahostsv6 api | api#type=AAAA
ping -c 1 db | db:PORT
ping -c1 -W 2 10.0.0.1 | 10.0.0.1:PORT
ping db | db:PORT
./wait-for-it.sh db:5432 -t 30 | --timeout 30s db:5432
wait-for-it -h db -p 5432 --timeout=0 -s | db:5432
wait-for db:5432 | db:5432
sh entrypoints/wait-for-it.sh db:3306 --timeout=0 | db:3306
bash ./wait-for-it.sh db:5432 -t 30 | --timeout 30s db:5432
sh wait_for.sh job migrate | kube://job/migrate
dockerize -wait tcp://db:5432 -wait http://x/y -timeout 60s | --timeout 60s tcp://db:5432 http://x/y
dockerize -wait tcp://db:5432 ./start -f x | tcp://db:5432 -- COMMAND
wait4x tcp a:1 b:2 --timeout 1m | --timeout 1m a:1 b:2
wait4x tcp a:1 --invert-check | not(a:1)
wait4x http http://x/y --expect-status-code 204 | http://x/y#status=204
wait4x http http://x --expect-body-regex ok --expect-body-json a.b | http://x#status=2xx#status=400-599#contains=ok#json=a.b
wait4x dns A db.shop | db.shop#type=A
wait4x influxdb http://x:8086 | influxdb://x:8086
wait4x temporal server x:7233 | temporal://x:7233
wait4x postgresql postgres://app:secret99@db/x | postgres://app:***@db/x
wait4x mysql "app:secret99@tcp(db:3306)/x" | mysql://app:***@tcp(db:3306)/x
wait4x mongodb mongodb://a,b | mongodb://a,b#role=primary
wait4x exec "nc -z db 5432" | db:5432
tcp db:5432 | db:5432
http http://x --expect-status-code 200 | http://x#status=200
job-wr migrate | kube://job/migrate
job migrate | kube://job/migrate
service db | kube://service/db
pod -lapp=x | kube://pod#selector=app=x
kubectl wait --for=condition=complete job/migrate --timeout=60s | kube://job/migrate#timeout=60s
kubectl wait --for=condition=ready pod/a --timeout=-1s | kube://pod/a
kubectl wait --for=condition=ready pod -l a=b,c=d | kube://pod#selector=a=b,c=d
kubectl rollout status deploy/web | kube://deploy/web
kubectl rollout status deploy/web --timeout=0s | kube://deploy/web
kubectl rollout status deployment web | kube://deployment/web
pg_isready -q | postgresql://localhost#unix-socket=PATH
pg_isready -h localhost | postgresql://localhost
psql -U app shop | postgresql://localhost/shop#unix-socket=PATH#user=app#password-env=PGPASSWORD
pg_isready -h db -p 5432 -U app -d shop | postgresql://db:5432
pg_isready -h db -U $POSTGRES_USER -d $POSTGRES_DB | postgresql://db
pg_isready -d postgresql://$LOGIN@db/$NAME | postgresql://db
curl -f -u $NAME:$PW --retry-delay $PAUSE http://x | http://x#user=$(NAME)#password-env=PW#status=200-399
pg_isready -p 5433 | postgresql://localhost:5433#unix-socket=PATH
pg_isready -h /run/postgresql | postgresql://localhost#unix-socket=/run/postgresql/.s.PGSQL.5432
PGPASSWORD=$WORD psql -h db -U app -d shop -c "select 1;" | postgresql://db/shop#user=app#password-env=WORD
PGPASSWORD=s3cret psql -h db -U app | postgresql://db#user=app#password-file=PATH
psql postgresql://app:secret99@db/shop -c "select 1" | postgresql://app:***@db/shop
etcdctl --endpoints=http://a:2379,http://b:2379 endpoint health | etcd://a:2379#alarms etcd://b:2379#alarms
wait-on tcp:5432 tcp:db:5432 http-get://api/x -t 30000 | --timeout 30000ms localhost:5432 db:5432 http://api/x
curl -s http://x > /dev/null | http://x#status=200-599
until nc -z db 5432 | db:5432
mysqladmin ping -h db --silent | mysql://db
mysqladmin ping -h db -P 3307 -uroot -psecret99 | mysql://db:3307
mysql -h db -u app -psecret99 -e "select 1" | mysql://db#user=app#password-file=PATH
mysqladmin ping | mysql://localhost#unix-socket=PATH
mysql -h localhost -u app -e "select 1" | mysql://localhost#unix-socket=PATH#user=app
mysqladmin ping -h localhost --protocol=TCP | mysql://localhost
mysqladmin ping -h127.0.0.1 | mysql://127.0.0.1
mysqladmin ping -P 3307 | mysql://localhost:3307
mysqladmin ping -h db -S /run/my.sock | mysql://db
mariadb-admin ping --socket=/run/my.sock | mysql://localhost#unix-socket=/run/my.sock
redis-cli -h cache ping | redis://cache
redis-cli -h cache -a secret99 ping | redis://cache#password-file=PATH
redis-cli -h cache -p 6380 -a $WORD ping | redis://cache:6380#password-env=WORD
psql postgresql://app:secret99@db/shop?sslmode=require | postgresql://app:***@db/shop?sslmode=require
curl -f http://vault:8200/v1/sys/health?sealedcode=200 | http://vault:8200/v1/sys/health?sealedcode=200#status=200-399
redis-cli -u redis://:secret99@cache ping | redis://:***@cache
redis-cli -u redis://secret99@cache:6380 ping | redis://:***@cache:6380
redis-cli -u redis://app:secret99@cache ping | redis://app:***@cache
redis-cli -u $REDIS_URL -a $DB_PASSWORD ping | '$(REDIS_URL)#password-env=DB_PASSWORD'
psql $DATABASE_URL -c 'select * from e' | '$(DATABASE_URL)#table=e'
psql -d $DATABASE_URL -c 'select 1 from e limit 1' | '$(DATABASE_URL)#table=e'
curl -f $SCHEME://x/up | '$(SCHEME)://x/up#status=200-399'
nc -z [$ADDRESS] 80 | '[$(ADDRESS)]:80'
aws s3 ls s3://uploads | s3s://uploads.s3.amazonaws.com#user=$(AWS_ACCESS_KEY_ID)#password-env=AWS_SECRET_ACCESS_KEY
aws --endpoint-url http://minio:9000 s3 ls s3://x/a/ | s3://minio:9000/x/a/#user=$(AWS_ACCESS_KEY_ID)#password-env=AWS_SECRET_ACCESS_KEY
aws s3api head-object --bucket x --key a/b | s3s://x.s3.amazonaws.com/a/b#user=$(AWS_ACCESS_KEY_ID)#password-env=AWS_SECRET_ACCESS_KEY
mongosh --host mongo --eval "db.adminCommand('ping')" | mongodb://mongo
curl -fsS -o /dev/null localhost:8080/health | http://localhost:8080/health#status=200-399
curl -k -I -u me:secret99 https://x | https://x#insecure#method=HEAD#user=me#password-file=PATH#status=200-599
curl -H "Authorization: Bearer secret99" http://x | http://x#token-file=PATH#status=200-599
curl -f -H "Host: shop:80" http://x | 'http://x#header=Host: shop:80#status=200-399'
curl -f -H "Host: $NAME.example" http://x | 'http://x#header=Host: $(NAME).example#status=200-399'
curl -f -H "Accept: a/b, c/d;q=0.5" -H "X-Key: secret99" http://x | 'http://x#header=Accept: a/b, c/d;q=0.5#header-file=X-Key=PATH#status=200-399'
curl -H "X-Key: secret99" http://x?key=secret99 | http://x?key=***#header-file=X-Key=PATH#status=200-599
wget -qO- --no-check-certificate https://x/health | https://x/health#insecure#redirects=any
python manage.py migrate --check | exec:///usr/local/bin/python#arg=manage.py#arg=migrate#arg=--check#attempt-timeout=60s
alembic current --check-heads | exec:///usr/local/bin/alembic#arg=current#arg=--check-heads#attempt-timeout=60s
alembic current | exec:///usr/local/bin/alembic#arg=current#arg=--check-heads#attempt-timeout=60s
django-admin check | exec:///usr/local/bin/django-admin#arg=check#attempt-timeout=60s
airflow db check-migrations | exec:///usr/local/bin/airflow#arg=db#arg=check-migrations#attempt-timeout=60s
sh wait.sh | exec:///bin/sh#arg=wait.sh
sh -c "until nc -z db 5432; do echo waiting; sleep 1; done" | db:5432
bash -ec "while ! nc -z a 1 >/dev/null 2>&1; do sleep 1; done; exec ./start" | a:1 -- COMMAND
sh -c "until nslookup a && nc -z b 2; do sleep 1; done" | a b:2
sh -c "until redis-cli -h cache ping | grep -q PONG; do sleep 1; done" | redis://cache
sh -c "until curl -s http://x | grep -q healthy; do sleep 1; done" | http://x#status=200-599#contains=healthy
sh -c "until curl -s http://x 2>/dev/null | grep -q '<b>up</b> now'; do sleep 1; done" | 'http://x#status=200-599#contains=<b>up</b> now'
sh -c "until nslookup a.$(cat /x/serviceaccount/namespace).svc.cluster.local; do sleep 2; done;" | a
bash -c "until curl -sf http://api:80/ok >& /dev/null; do sleep 1; done" | http://api:80/ok#status=200-399
bash -c "until nc -z a 1 >&/dev/null; do sleep 1; done" | a:1
bash -c "until (echo > /dev/tcp/db/5432) >/dev/null 2>&1; do sleep 1; done" | db:5432
bash -c "</dev/tcp/$DB_HOST/5432" | $(DB_HOST):5432
timeout 60 sh -c "until nc -z db 5432; do sleep 1; done" | --timeout 60s db:5432
[ -S /run/x.sock ] | unix:///run/x.sock
test -f /tmp/done | file:///tmp/done#min-size=0
test -e '/tmp/a b#absent' | file:///tmp/a%20b%23absent
test -d $FOLDER | file://$(FOLDER)/
test -s /tmp/done | file:///tmp/done#min-size=1
test ! -f /tmp/lock | not(file:///tmp/lock#min-size=0)
sh -c "while [ ! -f /tmp/done ]; do sleep 1; done" | file:///tmp/done#min-size=0
bash -c "until [[ -S /run/x.sock ]]; do sleep 1; done" | unix:///run/x.sock
db 5432 | db:5432
db 5432 cache 6379 | db:5432 cache:6379
-h db -p 5432 | db:5432
timeout 5 bash -c "cat </dev/null >/dev/tcp/db/5432" | --timeout 5s db:5432
sh -c "until timeout 5 nc -z db 5432; do sleep 1; done" | db:5432
wget -q --spider http://x || exit 1 | http://x#redirects=any
sh -c "until curl -sI http://x | grep -q '200 OK'; do sleep 1; done" | http://x#method=HEAD#status=200#redirects=none
sh -c "until [ $(curl -so /dev/null -w '%{http_code}' http://x) = 204 ]; do sleep 1; done" | http://x#status=204#redirects=none
sh -c 'while [[ "$(curl -s -o /dev/null -w %{http_code} http://x)" != 200 ]]; do sleep 1; done' | http://x#status=200#redirects=none
sh -c "until curl -s https://x | grep -q 'missing authentication credentials'; do sleep 1; done" | 'https://x#status=401#redirects=none#contains=missing authentication credentials'
curl -k --cacert /x https://x | https://x#insecure#status=200-599
wait-port -t 5000 :3000 | --timeout 5000ms localhost:3000
rabbitmq-diagnostics -q ping | amqp://localhost
rabbitmqctl await_startup | amqp://localhost
kafka-topics.sh --bootstrap-server kafka:9092 --list | kafka://kafka:9092
cub kafka-ready -b kafka:9092 3 60 | --timeout 60s kafka://kafka:9092#brokers=3
cub zk-ready zookeeper:2181 60 | --timeout 60s zookeeper://zookeeper:2181
sh -c "echo ruok | nc -w 2 zk 2181 | grep imok" | zookeeper://zk:2181
cub zk-ready a:2181,b:2181/kafka 60 | --timeout 60s zookeeper://a:2181,b:2181
cub zk-ready $HOST:$PORT/$CHROOT 60 | --timeout 60s zookeeper://$(HOST):$(PORT)
zkCli.sh -server zk:2181/kafka | zookeeper://zk:2181
zkCli.sh -server zk:2181/kafka ls /brokers | zookeeper://zk:2181/kafka/brokers
zkServer.sh status | zookeeper://localhost
mc ready local | s3://localhost:9000
temporal operator cluster health --address temporal:7233 | temporal://temporal:7233
tctl --address temporal:7233 cluster health | temporal://temporal:7233
influx ping --host http://influxdb:8086 | influxdb://influxdb:8086
cqlsh db 9042 -u app -p secret99 -e "describe keyspaces" | cassandra://db:9042#user=app#password-file=PATH
grpc_health_probe -addr=api:50051 -service=a.B -tls | grpcs://api:50051#service=a.B
npx wait-on tcp:5432 | localhost:5432
npx prisma migrate status | exec:///usr/local/bin/npx#arg=prisma#arg=migrate#arg=status#attempt-timeout=60s
bundle exec rails db:version | exec:///usr/local/bin/bundle#arg=exec#arg=rails#arg=db:version#attempt-timeout=60s
db:5432 -t 30 | --timeout 30s db:5432
mysql -h db -u app -p$PW shop -e "select 1" | mysql://db/shop#user=app#password-env=PW
mysql -h db -u $(NAME) -D shop -e "SELECT 1 FROM Orders;" | mysql://db/shop#user=$(NAME)#table=Orders
mysql -h db -u app shop -e "SELECT 1 FROM DUAL" | mysql://db/shop#user=app
mysql -h db -u app shop -e "select 1 from dual limit 1;" | mysql://db/shop#user=app
mysql -h db -e "use shop" | mysql://db/shop#user=USER
mysqladmin status -h db -u app -p$PW | mysql://db#user=app#password-env=PW
psql -h db -U app -d shop -c "select * from Migrations" | postgresql://db/shop#user=app#password-env=PGPASSWORD#table=migrations
psql postgresql://app@db/shop -c "select 1" | postgresql://db/shop#user=app#password-env=PGPASSWORD
PGPASSWORD=$WORD psql postgresql://$DB_USER@db/shop | postgresql://db/shop#user=$(DB_USER)#password-env=WORD
psql postgresql://db/shop?user=app | postgresql://db/shop?user=***#password-env=PGPASSWORD
psql -h db shop app | postgresql://db/shop#user=app#password-env=PGPASSWORD
psql $DATABASE_URL -c "select 1" | $(DATABASE_URL)
pg_isready -d postgresql://app:secret99@db:5433/shop | postgresql://db:5433
cqlsh db --ssl -e "DESCRIBE KEYSPACE jaeger" | cassandra://db/jaeger#tls
redis-cli -h r --tls --cacert /ca -n 2 ping | rediss://r/2#ca=/ca
zkCli.sh -server zk:2181 ls /brokers | zookeeper://zk:2181/brokers
zookeeper-shell zk:2181 get /path | zookeeper://zk:2181/path
zookeeper-shell.sh zk:2181 ls / | zookeeper://zk:2181
dig @10.0.0.10 db.shop SRV | db.shop#server=10.0.0.10#type=SRV
nslookup db.shop 10.0.0.10 | db.shop#server=10.0.0.10
curl -fL -u me:$PW http://x | http://x#user=me#password-env=PW#redirects=any
curl -f --retry 9 -m 30 http://x | http://x#status=200-399#attempt-timeout=30s
curl -f --connect-timeout 30 http://x | http://x#status=200-399#attempt-timeout=30s
curl -f --connect-timeout 0.5 http://x | http://x#status=200-399
curl -f --connect-timeout 30 -m 10 http://x | http://x#status=200-399#attempt-timeout=10s
mysqladmin ping -h db --connect-timeout=30 | mysql://db#attempt-timeout=30s
cqlsh db --connect-timeout=20 --request-timeout=60 -e exit | cassandra://db#attempt-timeout=60s
grpc_health_probe -addr=a:1 -connect-timeout 20s -rpc-timeout 250ms | grpc://a:1#attempt-timeout=20s
wget -T 20 -O /dev/null http://x | http://x#redirects=any#attempt-timeout=20s
curl -k http://x | http://x#status=200-599
curl -f $API_URL/health | $(API_URL)/health#status=200-399
curl --max-time 5 http://db:3306 | mysql://db:3306
sh -c "curl -f http://x | grep -qF 'v1.2[a]'" | http://x#status=200-399#contains=v1.2[a]
sh -c "curl -f http://x | grep --fixed-strings a.b" | http://x#status=200-399#contains=a.b
sh -c "curl -f http://x | grep -q 'a+b (ok)?'" | 'http://x#status=200-399#contains=a+b (ok)?'
sh -c "curl -f http://x | grep 200" | http://x#status=200-399#contains=200
wait-for-port --host db 5432 | db:5432
wait-for-port --timeout=5 --host=x --state=inuse 19530 | --timeout 5s x:19530
flask db current | exec:///usr/local/bin/flask#arg=db#arg=current#attempt-timeout=60s
etcdctl endpoint health | etcd://localhost:2379#alarms
wait-for-port --state free 80 | not(localhost:80)
curl -f -X GET $API_HOST:8080/health | http://$(API_HOST):8080/health#method=GET#status=200-399
sh -c 'set -eu; echo start; until nc -z a 1; do echo "$(date) no" >&2; sleep 1; done; echo up' | a:1
sh -c "until nc -z a 1; do :; done && until nc -z b 2 </dev/null; do sleep 1; done && ./start" | a:1 b:2 -- COMMAND
sh -c "until kubectl wait --for=condition=complete job/a --timeout=5s; do sleep 1; done" | kube://job/a
sh -c "until wget -S --spider http://x 2>&1 | grep '200 OK'; do sleep 1; done" | http://x#status=200#redirects=any
sh -c "until nc -z a 1; do :; done; if true; then ./start; fi" | a:1 -- COMMAND
sh -c "nc -z a 1 && nc -z b 2" | a:1 b:2
sh -c "set -e; echo wait; nc -z a 1 && echo one && nc -z b 2 && echo two" | a:1 b:2
sh -c '[ "$(redis-cli ping)" = PONG ]' | redis://localhost
sh -c 'until [ "$(redis-cli -h r -a $PW ping 2>/dev/null)" = "PONG" ]; do sleep 1; done' | redis://r#password-env=PW
sh -c 'while [[ $(valkey-cli -h r ping) != PONG ]]; do sleep 1; done' | redis://r
sh -c "wait-for-it a:1; ./wait-for-it.sh b:2 -t 0" | a:1 b:2
sh -c "until kubectl get secret tls -n shop >/dev/null 2>&1; do sleep 1; done" | kube://shop/secret/tls#exists
kubectl get job/a job/b | kube://job/a#exists kube://job/b#exists
"""
PAIRS = [line.rsplit(" | ", 1) for line in TRANSLATIONS.strip().split("\n")]


def caveat(command: str, right: str) -> str:
    """Return the words that follow a target with a program, a masked value or another pitfall."""
    for host in ("localhost", "127.0.0.1"):
        if host in right:
            advice = f" (from another container, write the service's name instead of {host}"
            advice += ", and remove #unix-socket" * ("#unix-socket=PATH" in right) + ")"
            if "#unix-socket=/" in right:
                advice = " (from another container, mount the socket's folder)"
            return caveat(command, right.replace(host, "")) + advice
    if right.startswith("mongodb://") and "#role=" not in right:
        return " (this target waits until a replica set is initiated; before rs.initiate(), write only HOST:PORT)"
    if "--timeout " in right or "#timeout=" in right:
        rest = right.replace("--timeout ", "").replace("#timeout=", "")
        return caveat(command, rest) + " (in an init container, leave out the time limit)"
    if "ruok" in command:
        return " (unlike ruok, this needs a quorum; if other servers start only after this wait, write only HOST:PORT)"
    if "rabbitmq" in command and " ping" in command:
        return " (unlike ping, this needs a node that has finished starting; do not let its peers wait for this target)"
    if "pg_isready" in command and " -U" in command:
        return (
            " (like pg_isready, a target without a user does not log in; "
            "to check the user and the database, see psql in docs/arriving.md)"
        )
    if "mysqladmin" in command and " ping" in command and " -u" in command:
        return (
            " (like mysqladmin ping, a target without #user= is ready even if the password is wrong; "
            "to check the login, add #user= and #password-env=)"
        )
    if "***" in right:
        return ", with your own value in place of ***"
    text = " (use exec:// only for a program that just checks, because the gate kills each attempt at its time limit)"
    return text * right.startswith("exec://")


def through_a_shell(text: str) -> list[str]:
    """Return the arguments that a shell makes of a text."""
    command = ["/bin/sh", "-c", f"printf '%s\\n' {text}"]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()


def told(*arguments: str, **variables: str) -> str:
    """Return the message about the mistakes in the gate's arguments."""
    with pytest.raises(OperatorError) as caught:
        understand(list(arguments), variables, variables=variables)
    assert "secret99" not in str(caught.value)
    return str(caught.value)


@pytest.mark.parametrize(("command", "right"), PAIRS)
def test_a_command_as_arguments(command: str, right: str) -> None:
    """If somebody gives the gate a command as arguments, the only message shows the right arguments in full."""
    arguments = shlex.split(command)
    message = told(*arguments)
    assert message.startswith("this is written for ")
    assert message.endswith(caveat(command, right))
    shown = message.removesuffix(caveat(command, right)).partition(" (argument 1); write ")[2]
    assert through_a_shell(shown) == shlex.split(right)
    assert f" (argument 4); write {shown}" in told("--timeout", "5", "--quiet", *arguments)


@pytest.mark.parametrize(("command", "right"), PAIRS)
def test_a_command_as_one_text(command: str, right: str) -> None:
    """In a file with targets, a time limit is an option of each target."""
    words = shlex.split(right.removesuffix(" -- COMMAND"))
    if words[0] == "--timeout":
        words = [f"{word}#timeout={words[1]}" for word in words[2:]]
    with pytest.raises(OperatorError) as caught:
        parse_all([(command, "targets:1")])
    assert "secret99" not in str(caught.value)
    after = ", and end the gate's arguments with -- COMMAND" * right.endswith("COMMAND")
    assert str(caught.value).endswith(
        f" (targets:1); {suggestion(*words)}{after}{caveat(command, right)}"
    )


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("""curl -sf http://x | grep '"a":"UP"'""", 'http://x#status=200-399#contains="a":"UP"'),
        ("""curl -fL http://x | grep "it's ok" """, "http://x#contains=it's ok#redirects=any"),
        ("nc -z $HOST $PORT", "$(HOST):$(PORT)"),
        ("$HOST:5432", "$(HOST):5432"),
        ("or(a:1, b:2)", "any(a:1, b:2)"),
        ("!db:5432", "not(db:5432)"),
        ("not(a:1, b:2)", "not(any(a:1, b:2))"),
        ("http://x#body=it is ok", "http://x#contains=it is ok"),
        ("exec:///bin/echo `id`", "exec:///bin/echo#arg=`id`"),
    ],
)
def test_a_shell_does_not_change_a_suggestion(text: str, right: str) -> None:
    """Users can paste a suggested target into a shell."""
    assert through_a_shell(told(text).partition("; write ")[2]) == [right]


@pytest.mark.parametrize(
    "command",
    [
        "sh -c 'until php artisan migrate --force; do sleep 3; done'",
        "until ./manage.py migrate",
        "python manage.py migrate --password secret99",
        "alembic upgrade head",
        "flask db upgrade",
        "rake db:migrate",
        "bundle exec rails db:prepare",
        "npx prisma migrate deploy",
        "timeout 60 sh migrate.sh",
    ],
)
def test_a_migration_is_not_a_target(command: str) -> None:
    """The gate would kill a long migration and start it again."""
    for message in (told(*shlex.split(command)), told(command)):
        assert message.endswith("run the migration after it: '$(DATABASE_URL)' -- COMMAND")


@pytest.mark.parametrize(
    "command",
    [
        "kubectl get pods",
        "nc -l 80",
        "psql -h db >tables.txt",
        "timeout 120 sh -c 'until ./check secret99; do sleep 3; done'",
        "timeout -s KILL 120 ./check",
        "for i in $(seq 30); do nc -z db 5432 && break; sleep 1; done",
        "for i in 1 2 3; do nc -z db 5432 && break; sleep 1; done",
        "sh -c 'until echo ok; do sleep 1; done; ./start'",
        "nc -z $DEPENDENCIES",
        "nc -z $HOST http",
        "sh -c 'until nc -z $DEPENDENCIES; do sleep 1; done'",
        "job-we migrate",
        "service-we db",
        "n8n start",
        "occ status",
        "mc ls minio/bucket",
        "mc ready myminio",
        "mysqladmin -psecret99 shutdown",
        "mysql -psecret99",
        "mysql -h db -u app -p secret99 -e 'select 1'",
        "mysql -h db -u app --password secret99 -e 'select 1'",
        "mysql -h db -u app -p $DB_PASSWORD -e 'select 1'",
        "curl -d password=secret99 http://x",
        "sh -c 'until ./check secret99; do sleep 1; done'",
        "sh -c 'nslookup db.$(cat /x).svc || exit 1'",
        "curl -s http://x | jq .a",
        "until ./check; do sleep 1; done",
        "redis-cli -h cache get x",
        "wait4x http http://x --expect-body-regex 'a|b'",
        # Each of these contains a part that a target would lose.
        "psql -h db -U app -c 'select 1 from jobs where done'",
        "psql -h db -U app -c 'select * from a' -c 'select 1'",
        "psql -h db -U app -d shop -c 'select 1 from current_user'",
        "mysql -h db -u app shop -e 'select * from dual'",
        "PGHOST=db pg_isready -q",
        "nc -6 -z db 5432",
        "nc -4z db 5432",
        "nc -nz db 5432",
        "ping -6 db",
        "dig +norecurse db",
        "curl -o page.html http://x",
        "curl -o /dev/null http://x | grep up",
        "curl http://x >& /dev/null | grep up",
        "curl http://x >& page.html",
        "wget --spider http://x | grep up",
        "mysqladmin ping -h db --skip-ssl",
        "aws --region cn-north-1 s3 ls s3://uploads",
        "wait-on -d 5000 tcp:5432",
        "wait-for-it db:5432 -t $LIMIT",
        "sh -c 'until nc -z db 5432; do sleep 1; done; sleep 30'",
        "sh -c 'until nc -z db 5432; do exit 1; done'",
        "pg_isready -d host=db",
        "mysql -h db -u app -e 'call check()'",
        "cqlsh db -e 'select * from shop.orders'",
        "mongosh --host db --eval 'rs.status()'",
        "clickhouse-client -q 'select 1 from orders'",
        "redis-cli -u redis://cache -n 2 ping",
        "rabbitmq-diagnostics -n rabbit@other ping",
        "kafka-topics --bootstrap-server k:9092 --command-config /x --list",
        "zookeeper-shell zk:2181 delete /path",
        "zookeeper-shell zk:2181/kafka get /path",
        "aws s3 ls s3://uploads/start",
        "getent passwd app",
        "test -r /x",
        "test ! -s /x",
        "test ! -S /x",
        "wait-on -t 5 ready.txt",
        "wait4x tcp a:1 --expect-status-code 200",
        "dockerize -template a:b -wait tcp://db:5432",
        "curl -I http://x | grep MinIO",
        "kubectl rollout status deploy/web | grep PONG",
    ],
)
def test_a_command_without_translation(command: str) -> None:
    """If the gate knows the tool, but no target that does the same, the message shows where to look."""
    page = "see 'What you have, what you write' in the documentation (docs/arriving.md)"
    assert told(*shlex.split(command)).endswith(f" (argument 1); {page}")
    assert told(command).endswith(f" (argument 1); {page}")


# Each of these scripts does something that no target does.
LOSSES = """
until curl -sf https://api.$(cat /x/serviceaccount/namespace).svc/; do sleep 1; done
until nc -z ${DB_HOST:-db} ${DB_PORT:-5432}; do sleep 1; done
until curl -f http://a/${PAGE%.html}; do sleep 1; done
until curl -f http://a/$1; do sleep 1; done
until curl -f http://a/`hostname`; do sleep 1; done
until nslookup $(hostname); do sleep 1; done
until redis-cli -h a -a '$secret99' ping; do sleep 1; done
until python check.py $STAGE; do sleep 1; done
until curl -f "$API/health"; do sleep 1; done
until curl -f $SECURITY_SERVER/health; do sleep 1; done
until etcdctl --endpoints=$ENDPOINTS endpoint health; do sleep 1; done
until psql $CONNECTION -c 'select 1'; do sleep 1; done
until curl -sf -X PUT http://a/i; do sleep 1; done
until curl -sf -X POST http://a/i; do sleep 1; done
until curl -sf -X $METHOD http://a/i; do sleep 1; done
until curl -sf http://a/h > /etc/app/config.json; do sleep 1; done
until curl -sf http://a/h 2>>/tmp/log; do sleep 1; done
until psql -h db < schema.sql; do sleep 1; done
until wget http://a/config.json; do sleep 1; done
until mc alias set x http://minio:9000 me secret99; do sleep 1; done
until nc -z db 5432; do ./start-tunnel; sleep 1; done
until nc -z db 5432; do echo "$(./start-tunnel -f)"; done
until nc -z db 5432; do echo x > /tmp/waiting; done
until nc -z db 5432; do echo x | ./notify; done
until nc -z db 5432; do sleep 1; done | ./notify
until nc -z db 5432; do sleep 1; done; exit 1
./start-tunnel; until nc -z db 5432; do sleep 1; done
HOST=db; until nc -z $HOST 5432; do sleep 1; done
until nc -z a 1; do sleep 1; done; ./start-tunnel; until nc -z b 2; do sleep 1; done
until [ -e /lock ]; do sleep 1; done; until [ ! -e /lock ]; do sleep 1; done
until nc -z a 1; nc -z b 2; do sleep 1; done
until nc -z a 1; echo tried; do sleep 1; done
while ! nc -z a 1 && nc -z b 2; do sleep 1; done
while [ ! -e /a ] && [ -e /b ]; do sleep 1; done
until echo hello > /dev/tcp/a/1 && nc -z b 2; do sleep 1; done
until wait-for-it db:5432 -- ./start; do sleep 1; done
nc -z a 1; nc -z b 2
nc -z db 5432 || exit 0
wait-for-it a:1 -t 5 && nc -z b 2
timeout 60 wait-for-it a:1 -t 5
timeout 60 wait-for-it a:1 -- ./start
curl -f --retry 10 --retry-max-time 60 http://a/h
curl -f -m $LIMIT http://a/h
curl -f --connect-timeout $LIMIT http://a/h
curl -f http://a/h http://b/h
curl -f 'http://a/h[1-3]'
curl -f -H 'Accept:' http://a/h
curl -f -w '%output{/tmp/status}%{http_code}' http://a/h
curl -v http://a/h 2>&1 | grep Connected
curl -sv http://a/h 2>&1 | grep '200 OK'
curl -fsS http://a/h 2>&1 | grep -q 401
wget -O- http://a/h 2>&1 | grep '200 OK'
curl --retry 9 http://a/h
curl -f http://a/b/../h
curl -f --compressed http://a/h | grep ok
curl http://a/h | grep 'a  b'
curl http://db:3306 | grep MariaDB
[ $(curl -s http://a/count) = 200 ]
psql -h db -U app -c 'show databases'
pg_isready -h a,b -p 6432
psql -h a,b -p 6432,6433 -U app -c 'select 1'
mysql -h db -u app -e 'describe cluster'
cqlsh db -e 'select 1'
wait4x http http://a/h --expect-status-code 302
nc -z db 6379 | grep PONG
redis-cli -h db | grep PONG
mysqladmin ping -h db -u app -psecret99 | grep alive
echo ruok | nc -u zk 2181
PGPASSWORD=secret99 psql $DATABASE_URL
AWS_ACCESS_KEY_ID=other aws s3 ls s3://uploads
pg_isready -d $DATABASE_URL
pg_isready -d $DB_CONNECTION_STRING
pg_isready -h db -U $DB_CONN -d $DB_CONN
curl -f -u "$CREDS" http://api/
curl -f -u secret99 http://api/
curl -f -u secret99: http://api/
curl -f -u $API_KEY: http://api/
curl -f -u secret99abcdefghijkl:x-oauth-basic http://api/
curl -f http://$CREDS@api/
wget -qO- http://${USER_AND_PASSWORD}@api/
psql postgresql://$CREDS@db/shop
redis-cli -u redis://$CREDS@cache ping
mysqladmin ping --protocol=$PROTOCOL
clickhouse-client --host clickhouse -q 'select 1'
etcdctl --endpoints=a:2379,$OTHERS endpoint health
cub zk-ready $KAFKA_ZOOKEEPER_CONNECT 40
zkCli.sh -server $SERVERS
mongosh --host rs0/a:27017 --eval 'db.version()'
mongosh mongodb://a,b --eval 'db.version()'
mongosh 'mongodb://a/?replicaSet=rs0' --eval 'db.version()'
mongosh $MONGO_URL --eval 'db.version()'
wait4x mongodb 'mongodb://a/?directConnection=true'
wait4x mongodb $MONGO_URL
influx ping --host http://proxy/influx
wait4x influxdb http://proxy/influx
rabbitmqctl await_startup -t 60
ping -w 60 db
test -e /shared/*.done
bash -lc 'nc -z $HOST 5432'
wait4x exec 'nc -z a 1 && nc -z b 2' --invert-check
wait4x http http://a --expect-status-code 200 --expect-status-code 204
kubectl wait --for=condition=a --for=condition=b pod/web
until kubectl get secret -l app=web; do sleep 1; done
until kubectl get secret tls --ignore-not-found; do sleep 1; done
until kubectl get secret tls -o 'jsonpath={.data.key}' | grep -q a; do sleep 1; done
until kubectl get pod web | grep Running; do sleep 1; done
while kubectl get secret tls; do sleep 1; done
kubectl get secret tls --watch
wait-for-it a:1; nc -z b 2
until test -e /\\$APP; do sleep 1; done
until test -e /$'lock'; do sleep 1; done
until test -e /"$"APP; do sleep 1; done
wait-for-it a:1 -t 5; wait-for-it b:2 -t 60
wait-for-it a:1 -- ./migrate; wait-for-it b:2
wait-for-port 80; wait-for-port --state free 80
[ "$(redis-cli ping)" != PONG ]
[ "$(redis-cli get state)" = PONG ]
[ "$(redis-cli ping)" = 200 ]
[ "$(redis-cli ping >/dev/null)" = PONG ]
while [ "$(redis-cli ping)" = PONG ]; do sleep 1; done
until [ "$(redis-cli ping)" != PONG ]; do sleep 1; done
"""


@pytest.mark.parametrize("script", LOSSES.strip().split("\n"))
def test_a_translation_loses_nothing(script: str) -> None:
    """If a target would do less than a script, or something else, the message shows none."""
    message = told("sh", "-c", script)
    assert message.endswith("(docs/arriving.md)")
    assert ", but the gate cannot translate " in message


@pytest.mark.parametrize(
    ("command", "part"),
    [
        ("curl -sfd secret99 http://x", "the option -d"),
        ("curl --oauth-bearer=secret99 http://x", "the option --oauth-bearer"),
        ("curl -X PUT http://x", "this use of -X"),
        ("mongosh -psecret99", "the option -p"),
        ("mysql --passwordhunter", "one of its options"),
        ("mysql -p --secret99", "one of its options"),
        ("redis-cli -u redis://cache -n 2 ping", "this use of -n"),
        ("redis-cli auth hunter", "these arguments of redis-cli"),
        ("dockerize -template a:b", "the option -template"),
        ("dockerize --template a:b", "the option --template"),
        ("influx -execute 'SHOW DATABASES'", "the option -execute"),
        ("grpc_health_probe --addr=a:1 --addr=b:1", "this use of --addr"),
        ("curl --req PUT http://x", "this use of --req"),
        ("curl --x http://x", "the option --x"),
        ("kubectl wait job/a --token=secret99 -n shop", "the option --token"),
        ("PGHOST=secret99 pg_isready", "the assignment to PGHOST"),
        ("pg_isready -d 'postgres://a:secret99@pg/b?sslmode=disable'", "the parameters in its URL"),
        ("until ./check secret99; do sleep 1; done", "the command ./check"),
        ("until secret99; do sleep 1; done", "one of its commands"),
        ("until nc -z a 1; do ./tunnel secret99; done", "the command ./tunnel in a loop"),
        ("./tunnel; until nc -z a 1; do sleep 1; done", "the command ./tunnel before a loop"),
        ("until nc -z a 1 || nc -z b 2; do sleep 1; done", "the operator ||"),
        ("curl http://x|jq .a", "the command jq after a pipe"),
        ("curl http://x | grep a.b", "a regular expression"),
        ("curl http://x | grep -E a+b", "a regular expression"),
        (r"curl http://x | grep 'a\+b'", "a regular expression"),
        ('curl http://x | grep -F "$(cat /x)"', "a pattern that the shell expands"),
        ("test -f secret99.txt", "an address, because the path is not absolute"),
        ("nc -zU ./x.sock", "an address, because the path is not absolute"),
        ("nc -z db secret99", "an address, because its port is not a number from 1 to 65535"),
        ("nc -z $HOST 79-81", "an address, because its port is not a number from 1 to 65535"),
        ("curl telnet://h:81", "an address, because its scheme is unknown"),
        ("nc -z a=b 1", "an address, because a host name cannot contain one of its characters"),
        ("curl http://a:1:2", "an address, because a part of it has more than one colon"),
        ("dig $HOST @secret99", "the value for #server, because it is not a DNS server"),
        ("zkCli.sh -server zk ls /secret99//a", "an address, because its path has an empty part"),
        (
            "psql 'postgres://db?password=a#hunter=1'",
            "an address, because postgresql:// lacks one of its options",
        ),
        (
            "kubectl wait job/a --timeout=0",
            "the value for #timeout, because the duration must be greater than zero",
        ),
        ("nslookup $A_URL/a 10.0.0.1", "an address with a variable"),
        ("if nc -z a 1; then echo up; fi", "a branch with if"),
        ("if true; then until nc -z a 1; do sleep 1; done; fi", "a branch with if"),
        ("while true; do if nc -z a 1; then break; fi; done", "a branch with if in a loop"),
        ("case $X in a) nc -z a 1;; esac", "a branch with case"),
        ("PGPASSWORD=secret99; psql -h db", "the assignment to PGPASSWORD"),
        ("secret99=a; until nc -z a 1; do :; done", "an assignment before a loop"),
        ("until nc -z a 1; do echo $(./fix secret99); done", "a command in $(...) in a loop"),
        ("echo $(./fix); until nc -z a 1; do :; done", "a command in $(...) before a loop"),
        ("echo a | ./fix; until nc -z a 1; do :; done", "a pipe before a loop"),
        ("curl http://x | grep -v secret99", "grep with the option -v"),
    ],
)
def test_the_part_without_translation(command: str, part: str) -> None:
    """The message names the option or the command that prevents a translation, but not its values."""
    assert f", but the gate cannot translate {part} (argument 1)" in told("sh", "-c", command)


@pytest.mark.parametrize("password", ["a;hunter", "a|hunter", "a&&hunter", r"a;hun\ter"])
def test_a_password_that_looks_like_a_command(password: str) -> None:
    """Without quotes, the end of a password is in the place of a command. The message does not name it."""
    assert "hunter" not in told(f"redis-cli -a {password} ping")


# Options whose values need not appear in a target. They set the timing or the output, or contain a password.
MAY_BE_LOST = {
    "": "interval",
    "cqlsh": "password",
    "curl": "retry retry-delay",
    "dockerize": "wait-retry-interval",
    "mysql": "password",
    "mysqladmin": "user password",
    "pg_isready": "username",
    "ping": "count attempt",
    "redis-cli": "pass",
    "wait-port": "output",
    "wait4x": "backoff-policy",
    "wget": "tries",
}


@pytest.mark.parametrize("tool", sorted(TOOLS.keys() - {"clickhouse-client", "sh"}))
def test_a_translation_keeps_each_variable(tool: str) -> None:
    """A variable as the value of any option, or in place of any plain word, appears in the translation if there is one."""
    commands = [shlex.split(command) for command, _ in PAIRS]
    commands = [words for words in commands if words[0].removesuffix(".sh") == tool]
    # The message does not show the application's command.
    commands = [words for words in commands if "./start" not in words]
    assert commands
    harmless = f"{MAY_BE_LOST['']} {MAY_BE_LOST.get(tool, '')}".split()
    options = {row.partition("/")[0] for row in TOOLS[tool][0].split()}.difference(harmless)
    variants = [[*words, f"--{name}=$SOME"] for words in commands for name in options]
    variants += [
        [*words[:at], "$SOME", *words[at + 1 :]]
        for words in commands
        for at in range(1, len(words))
        # Leave out options and their values.
        if "-" not in (words[at][0], words[at - 1][0])
    ]
    translations = {shlex.join(words): " ".join(recognized(words)[1]) for words in variants}
    assert {old: new for old, new in translations.items() if new and "SOME" not in new} == {}


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("exec://pg_isready", "exec:///usr/bin/pg_isready"),
        ("exec://pg_isready#arg=-h#arg=db", "exec:///usr/bin/pg_isready#arg=-h#arg=db"),
        ("exec://mycheck#arg=a", "exec:///PATH/TO/mycheck#arg=a"),
    ],
)
def test_a_program_without_a_folder(text: str, right: str) -> None:
    """A target is not a command. Its correction keeps the arguments, and names only a folder that we know."""
    message = told(text)
    assert "the path is not absolute" in message
    assert message.endswith(f"write {right}")


def test_a_bearer_in_another_header() -> None:
    """`#token-file=` would send the token in the header Authorization."""
    assert "#header-file=X-Key=PATH" in told("curl", "-H", "X-Key: Bearer secret99", "http://x")


@pytest.mark.parametrize("name", ["WAIT_AFTER", "WAIT_TIMEOUT", "DEPENDENCY_CONTAINER"])
def test_a_variable_without_translation(name: str) -> None:
    """The targets of the other variables would be only a part of what the tool does."""
    message = told(WAIT_HOSTS="db:5432", **{name: "30"})
    assert message.endswith("(docs/arriving.md)")
    assert f"cannot translate {name} " in message


@pytest.mark.parametrize(
    "text",
    [
        "db" + "\t" * 4000 + "x",
        "db" + "\t" * 64_000 + "x",
        "curl " + "( " * 32_000,
        "http://" + "$(A)" * 16_000,
        "http://" + "$(LONG)" * 9000,
        "token" * 13_000 + " ://",
    ],
)
def test_long_texts(text: str) -> None:
    """The time to explain a text does not grow much faster than its length."""
    start = time.process_time()
    told(text, A="x", LONG="x" * 60_000)
    assert time.process_time() - start < 10


@pytest.mark.parametrize(
    "command",
    [
        "mysladmin ping -h db -psecret99!",
        "influx ping --token secret99~",
        "influx ping -t secret99/x",
        "cqlsh -u cassandra -p secret99&a db",
        "AWS_SECRET_ACCESS_KEY=secret99 mc ls s3://b",
        "jdbcmysql://address=(host=a)(user=app)(password=secret99)/shop",
        "jdbc:cassandra://db/shopuser=app&password=secret99-a",
        "jdbc:sqlserver://db:1433;user=sa;password=a@b/secret99",
        "python manage.py check --password secret99",
        "flask db current --token=secret99",
    ],
)
def test_secrets_in_unknown_commands(command: str) -> None:
    """Messages show neither the options of unknown commands nor their values."""
    told(*command.split(" "))
    told(command)
    told("--from=/dev/null", PRECHECK_TARGETS=command)


@pytest.mark.parametrize(
    "arguments",
    [
        ("mysql", "redis"),
        ("python", "redis", "--timeout", "30"),
        ("airflow", "postgres:5432"),
        ("http", "db:5432"),
        ("tcp", "db"),
        ("redis", "redis://cache"),
        ("nc.shop.svc",),
        ("mc",),
        ("flask", "db", "redis"),
        ("n8n", "db"),
        ("exec", "db"),
        ("timeout", "db", "cache"),
        ("service",),
        ("service", "db:5432"),
        ("ping",),
        ("ping", "db:5432"),
        ("temporal", "redis"),
    ],
)
def test_hosts_with_the_names_of_tools(arguments: tuple[str, ...]) -> None:
    """Hosts often have the names of the programs that run on them."""
    understand(list(arguments), {})
    assert "'99999' is not a port" in told(*arguments, "x:99999")


@pytest.mark.parametrize(
    ("variables", "right"),
    [
        ({"WAIT_HOSTS": "db:5432, cache:6379"}, "(WAIT_HOSTS); write db:5432 cache:6379"),
        ({"WAIT_PATHS": "/tmp/done"}, "(WAIT_PATHS); write file:///tmp/done"),
        (
            {"DEPENDENCY_SERVICE": "mariadb,mysql:keystone", "DEPENDENCY_JOBS": "init"},
            "JOBS); write kube://service/mariadb kube://mysql/service/keystone kube://job/init",
        ),
        ({"DEPENDENCY_DAEMONSET": "ovs"}, "write kube://daemonset/ovs#same-node"),
        ({"DEPENDENCY_SOCKET": "/run/ovs.sock"}, "write unix:///run/ovs.sock"),
        (
            {"DEPENDENCY_JOBS_JSON": '[{"namespace": "a", "name": "b"}, {"labels": {"c": "d"}}]'},
            "write kube://a/job/b kube://job#selector=c=d",
        ),
        (
            {"DEPENDENCY_POD_JSON": '[{"labels": {"a": "b", "c": "d"}, "requireSameNode": true}]'},
            "write kube://pod#min=1#selector=a=b,c=d#same-node",
        ),
        ({"DEPENDENCY_POD_JSON": "[{"}, "; see 'What you have, what you write' in"),
    ],
)
def test_variables_of_other_tools(variables: dict[str, str], right: str) -> None:
    """If there are no targets, the message translates those in the variables of another tool."""
    assert right in told(**variables)
    assert understand(["db"], variables).root.members
    if len(variables) == 1:
        (assignment,) = (f"{name}={text}" for name, text in variables.items())
        assert right.partition("; ")[2] in told(assignment)


@pytest.mark.parametrize("line", ["WAIT_HOSTS: a:1,b:2", 'WAIT_HOSTS: "a:1, b:2"'])
def test_a_variable_in_the_spelling_of_compose(line: str) -> None:
    """The other tool needs all of these hosts, so the message must not suggest `any`."""
    assert "; write a:1 b:2" in told(line)


def test_a_command_after_two_hyphens() -> None:
    """Without the application's command, the gate would end instead of starting it."""
    message = told("./wait-for-it.sh", "db:5432", "--", "./start", "secret99")
    assert message.endswith("write db:5432 -- COMMAND")
    with pytest.raises(OperatorError, match=r"write db:5432, and end .* with -- COMMAND$"):
        parse_all([("./wait-for-it.sh db:5432 -- ./start", "")])


def test_a_shell_command_in_place_of_a_variable(tmp_path: Path, ask: Ask) -> None:
    """For `$(ls -A /x)`, the message shows a target that waits until the folder contains a file."""
    wrong, _, right = told(f"$(ls -A {tmp_path})").partition("; write ")
    assert wrong == "$(...) contains a shell command, which the gate does not run (argument 1)"
    target = shlex.split(right)[0]
    assert not ask(target).ready
    (tmp_path / "file").touch()
    assert ask(target).ready


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("$(vault login secret99)", 'test -n "$(COMMAND ...)"'),
        ("$(cat /etc/db-host):5432", "write $(NAME)"),
        ("mysql://app@$(echo secret99)/shop", "write $(NAME)"),
    ],
)
def test_other_shell_commands_in_targets(text: str, right: str) -> None:
    """The message does not repeat a command that may contain a secret."""
    assert right in told(text)


@pytest.mark.parametrize("verb", precheck.VERBS)
def test_a_verb_of_precheck(verb: str) -> None:
    """If wrong input starts with a verb, the message names the right program. A host may have the same name."""
    message = told(verb, "--port", "8081", "localhost")
    assert f"write precheck {verb} ..., or in a pod command: [precheck, {verb}]" in message
    assert "HOST:PORT" not in message
    assert "'99999' is not a port" in told(verb, "x:99999")
    assert "verb" not in told(f"dns://{verb}", "x:99999")
    understand([verb, f"dns://{verb}"], {})
    with pytest.raises(OperatorError, match="write HOST:PORT"):
        understand([verb, "--port", "x"], {}, program="precheck check")


@pytest.mark.parametrize(
    "text",
    [
        "https://app:secret99@x#json=a[?(@.b==1)]",
        "https://x#json=a[?(@.b==1)]#password=a@secret99",
        "https://app:secret99#json=a[?(@.secret99@x",
        "https://app:secret99[?(@.x",
    ],
)
def test_a_filter_does_not_reveal_a_password(text: str) -> None:
    """The @ of a filter does not end a login, but every other @ still may."""
    assert "secret99" not in told(text)


@pytest.mark.parametrize("kind", ["CMD", "CMD-SHELL"])
@pytest.mark.parametrize("command", ["redis-cli ping", "curl -f http://web/", "pg_isready"])
def test_a_health_check_of_compose(kind: str, command: str) -> None:
    """The first word of a health check does not change the translation of its command."""
    right = told(*command.split()).partition("; ")[2]
    assert right.startswith("write ")
    assert told(kind, *command.split()).endswith(right)
    assert told(kind, command).endswith(right)
    assert told(f"{kind} {command}").endswith(right)
    assert "written for a health check of Docker" in told(kind, "shop", "secret99")


@pytest.mark.parametrize("hosts", ["a:1, b:2, c:3", "a:1,b:2 ,c:3", "a:1 , b:2,c:3"])
def test_a_variable_that_the_shell_has_split(hosts: str) -> None:
    """The translation contains the hosts in all arguments."""
    assert told(*f"WAIT_HOSTS={hosts}".split()).endswith("write a:1 b:2 c:3")


def test_a_chain_of_tools_that_wait() -> None:
    """The translation contains the targets of all tools, or there is none."""
    chain = "wait-for-it.sh db:5432 {} -- ./wait-for-it.sh redis:6379 {} -- npm start -p secret99"
    assert told(*chain.format("", "").split()).endswith("write db:5432 redis:6379 -- COMMAND")
    assert "write db:5432 redis:6379, and end" in told(chain.format("", ""))
    same = told(*chain.format("-t 9", "-t 9").split())
    assert "write --timeout 9s db:5432 redis:6379 -- COMMAND (in an init container" in same
    for options in ("-t 5", "--unknown"):
        assert "db:5432" not in told(*chain.format("-t 9", options).split())


@pytest.mark.parametrize(
    "line",
    [
        "file:///tmp/#name=tmp nope.invalid:5432",
        "file:///tmp/#name=tmp db",
        "a:1#name=a db:5432#name=b#optional",
        "a:1#name=a mysql://app:secret99@db#role=primary",
        "any(a, b)#name=web db",
        "a:1#name=a any(b, c)",
        "http://web#header=X-Key: secret99 db:5432",
        "http://web#contains=ok redis://cache#optional",
        "exec:///bin/echo#arg=a 10.0.0.1:80",
    ],
)
def test_two_targets_on_a_folded_line(line: str) -> None:
    """An option must not swallow the next target, because the gate would open without it."""
    assert "one target per line (in YAML, use | instead of >)" in told(PRECHECK_TARGETS=line)


@pytest.mark.parametrize(
    "line",
    [
        "a:1#name=main%20db",
        "any(a#name=a , b#name=b)",
        "http://web#header=Host: shop:8080#contains=open at 12:30",
        "exec:///bin/sh#arg=-c#arg=curl -f http://web",
    ],
)
def test_spaces_that_belong_to_a_value(line: str) -> None:
    """Values may contain spaces if no target seems to follow them."""
    understand([line], {})


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ('["CMD-SHELL", "pg_isready -h db || exit 1"]', "postgresql://db"),
        ('["CMD","redis-cli","ping"]', "redis://localhost"),
        ('[ "CMD", "nc", "-z", "$HOST", "80" ]', "'$(HOST):80'"),
        ('["sh", "-c", "until nc -z db 5432; do sleep 1; done"]', "db:5432"),
        (r'["sh", "-c", "until nc -z \"$HOST\" 80; do sleep 1; done"]', "'$(HOST):80'"),
        ('["redis-cli", "-a", "secret99", "ping"]', "'redis://localhost#password-file=PATH'"),
    ],
)
def test_a_command_as_a_list(text: str, right: str) -> None:
    """People paste the whole `command` or `test` from a YAML file."""
    message = told(text)
    assert message.startswith("this is written for ")
    shown = message.removesuffix(caveat(text, right)).partition("; write ")[2]
    assert through_a_shell(shown) == shlex.split(right)


@pytest.mark.parametrize(
    ("command", "right"),
    [
        ("nc -z $host $port", "$(host):$(port)"),
        ("pg_isready -h $db_host -p $Port", "postgresql://$(db_host):$(Port)"),
        ("curl -f http://$host:${api_port}/up", "http://$(host):$(api_port)/up#status=200-399"),
        ("psql postgresql://app:$secret99@db:$port/x", "postgresql://app:***@db:$(port)/x"),
    ],
)
def test_a_port_in_a_lower_case_variable(command: str, right: str) -> None:
    """The name of a port's variable is not a secret. A password that looks like a variable may be one."""
    assert f"write '{right}'" in told(command)


@pytest.mark.parametrize(
    ("header", "right"),
    [
        ("Authorization: Bearer $TOKEN", "header=Authorization: Bearer $(TOKEN)"),
        ("X-Vault-Token: ${VAULT_TOKEN}", "header=X-Vault-Token: $(VAULT_TOKEN)"),
        ("Authorization: Bearer $secret99", "token-file=PATH"),
        ("X-Key: secret99$SUFFIX", "header-file=X-Key=PATH"),
        ("X-Key: secret99 $SUFFIX", "header-file=X-Key=PATH"),
    ],
)
def test_a_header_from_a_variable(header: str, right: str) -> None:
    """A secret in a variable stays there. Any other secret belongs in a file."""
    assert f"http://x#{right}#status=200-399" in told(f'curl -f -H "{header}" http://x')


def test_the_warning_about_exec_is_a_sentence_of_its_own() -> None:
    """It must not read as a condition for the command after `--`."""
    message = told(
        'sh -c "until python manage.py migrate --check; do sleep 5; done && celery beat"'
    )
    assert "with -- COMMAND (use exec:// only for a program that just checks" in message


@pytest.mark.parametrize("text", ["ruok", "srvr"])
def test_the_tool_after_echo(text: str) -> None:
    """The message names the tool that gets the text, with or without a translation."""
    assert re.match("this is written for nc[ ,]", told(f"echo {text} | nc zk 2181"))


@pytest.mark.parametrize(
    "command",
    ["openssl s_client -connect api:443", "healthcheck.sh --connect", "grep -q ready /shared/log"],
)
def test_an_unknown_command_without_quotes(command: str) -> None:
    """The message advises quotes, and the message for the quoted command refers to the documentation."""
    message = told(*command.split())
    assert "put the whole command in quotes" in message
    assert "'-c'" not in message
    assert "docs/arriving.md" in told(command)


@pytest.mark.parametrize(
    "script",
    [
        "# Wait for secret99\nuntil nc -z a 1; do sleep 1; done; until nc -z b 2; do :; done",
        "#!/bin/sh\nnc -z a 1 && # it's secret99\nnc -z b 2",
        "until nc -z a 1; do :; done\n# $(secret99) > x\nuntil nc -z b 2; do :; done",
        "until nc -z a 1 && nc -z b 2; do\n  # secret99\n  sleep 1; done # secret99",
        "until nc -z a 1 && nc -z b 2; do sleep 1; done;#secret99\n# from /bin/nc",
        """until nc -z a 1; do echo a#b ' #' "\\" #" \\ #; done; until nc -z b 2; do :; done""",
    ],
)
def test_comments_do_not_change_a_translation(script: str) -> None:
    """The gate ignores comments. A `#` within a word or in quotes does not start one."""
    for message in (told(script), told("sh", "-c", script)):
        assert message.endswith(" (argument 1); write a:1 b:2")


@pytest.mark.parametrize(("command", "right"), PAIRS)
def test_continued_lines_do_not_change_a_translation(command: str, right: str) -> None:
    """A backslash at the end of a line joins it with the next one, before any word of a command."""
    continued = re.sub(r"""('[^']*'|"[^"]*")| """, lambda part: part[1] or " \\\n  ", command)
    assert told(continued) == told(command)


@pytest.mark.parametrize(
    "script", ["#!/bin/sh\n./check", "./check\n# secret99", "./check a # secret99\n./check b"]
)
def test_an_unknown_script_with_comments(script: str) -> None:
    """The message refers to the page about scripts, and does not show the comments."""
    assert told(script).startswith("the target has several lines (argument 1); ")


def test_messages_around_a_wait_without_a_loop() -> None:
    """A message does not prevent a translation, unless its success replaces the result of the check."""
    wait = 'echo "Waiting for a"\nkubectl wait --for=condition=complete job/a'
    assert told(wait) == "this is written for a shell (argument 1); write kube://job/a"
    assert "cannot translate the command echo" in told("echo a; nc -z a 1; echo done")


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ('echo "Waiting for the target"\n./check', "; for a script, see docs/arriving.md"),
        ("postgresql://app@db#query=SELECT 1 WHERE n LIKE '%20240101'", "a % in a LIKE pattern"),
        ("http://web#header=X-Env: a postgresql://a@db/shop", "the value of #header contains"),
    ],
)
def test_masking_leaves_our_own_sentences_alone(text: str, sentence: str) -> None:
    """A message stays readable if a masked part of the input has the same words."""
    assert sentence in told(text)


def test_an_option_after_a_space_is_not_a_comment() -> None:
    """A host may have the name of a tool."""
    assert told("mongo #timeout=5s").endswith("; write mongo#timeout=5s")


@pytest.mark.parametrize(
    "script",
    [
        "set -eu; until nc -z db 5432; do sleep 1; done",
        "echo 'waiting'\nuntil curl -f http://x | grep ok; do sleep 1; done",
        "set -e; while ! ./check; do sleep 1; done",
        "echo > /dev/tcp/db/5432",
        "if nc -z db 5432; then echo up; fi",
    ],
)
def test_a_script_is_written_for_a_shell(script: str) -> None:
    """The message names the shell, not the command that happens to be the first in the script."""
    assert told(script).startswith("this is written for a shell")


@pytest.mark.parametrize(
    ("command", "option"),
    [
        ("curl -sfLk http://web/tls", "-k"),
        ("curl -fL --cacert /ca.pem web/tls", "--cacert"),
        ("wget --spider --no-check-certificate http://web/tls", "--no-check-certificate"),
    ],
)
def test_tls_options_for_a_redirect(command: str, option: str) -> None:
    """An http:// target would lose these options, and never be ready after a redirect to an untrusted server."""
    message = told(command)
    assert f"this use of {option} with redirects from http://" in message
    assert "#redirects=any" not in message


@pytest.mark.parametrize("host", ["exec", "mongodb"])
def test_a_host_named_like_a_scheme(host: str) -> None:
    """A host with the name of a scheme does not get the remarks about this scheme."""
    assert told("nc", "-z", host, "27017").endswith(f"write {host}:27017")


@pytest.mark.parametrize(
    "command",
    [
        "wait pod minio-0 --for=condition=containersready --timeout=300s",
        "wait --for=condition=complete job/migrate",
        "wait job/migrate --timeout=5m",
        "wait -n shop --for condition=ready pod -l app=web",
        "rollout status deployment/web --timeout=5m",
        "rollout status deployment web",
        "wait --for=condition=complete job/migrate --token=secret99",
        "rollout status deployment/web --token secret99",
    ],
)
def test_the_arguments_of_kubectl(command: str) -> None:
    """The arguments of kubectl get the same message as the whole command, as one text and as several."""
    assert told(command) == told(f"kubectl {command}")
    assert told(*command.split()) == told("kubectl", *command.split())


@pytest.mark.parametrize(
    "text", ["job/migrate --for=condition=complete", "deploy/web --timeout=5m", "pods -l app=web"]
)
def test_an_object_with_options_of_kubectl(text: str) -> None:
    """The message about an object does not mask the options that its translation needs."""
    assert told(text) == told(f"kubectl wait {text}")
    assert "secret99" not in told(f"{text} --token=secret99")


def test_options_before_the_verb_of_kubectl() -> None:
    """The arguments of kubectl may start with its options."""
    assert told("-n", "shop", "rollout", "status", "deploy/web").endswith("kube://shop/deploy/web")


def test_a_host_named_wait() -> None:
    """The word `wait` before other targets is not a command of kubectl."""
    assert "kubectl" not in told("wait", "http://api/healthz", "--format=json")


def test_an_unknown_option_with_its_value_in_one_text() -> None:
    """The message about an unknown option does not show a value that follows it after a space."""
    assert "'--token ***'" in told("--token secret99 rollout status deploy/web")


LOOP = "until nc -z {} 1; do sleep 1; done"
WAITS = (
    *(LOOP, "wait-for-it {}:1", "kubectl wait --for=condition=complete job/{}"),
    *(f'timeout 60 sh -c "{LOOP}"', "for i in 1 2; do ./check {}; done"),
)
# The gate translates two loops with one of these texts between them.
JOINTS = (
    *(
        "; ",
        " && ",
        "\n",
        "\r\n",
        " &&\n",
        " && \\\n",
        " && \\\r\n  ",
        " # first\n",
        "\n# next\r\n",
    ),
    *("; echo ${X// #/}; ", '; echo "a\n#b" ";" c; ', '; echo "$(date +" #")"; '),
)
ODD_JOINTS = (" -- ", " ", " & ", " |\n", "; ./x; ", "; echo ${X:-${Y} #}; ", "; echo `x #`; ")


def wrapped(script: str) -> list[list[str]]:
    """Return several lists of arguments that run a script."""
    quoted = shlex.quote(script), '"' + re.sub(r'["\\]', r"\\\g<0>", script) + '"'
    texts = (script, json.dumps(["sh", "-c", script]), *(f"sh -c {one}" for one in quoted))
    return [["sh", "-c", script], *([text] for text in texts)]


@pytest.mark.parametrize("joint", JOINTS + ODD_JOINTS)
def test_a_translation_has_every_wait(joint: str) -> None:
    """However a script joins and wraps its waits, the message names all hosts or shows no target."""
    starts = (LOOP, "wait-for-it {}:1", "dockerize -wait tcp://{}:1")
    for waits in (*itertools.product(starts, WAITS), *((LOOP, LOOP, one) for one in WAITS)):
        hosts = [f"host{at}" for at in range(len(waits))]
        script = joint.join(map(str.format, waits, hosts))
        for arguments in wrapped(script + "\nexec ./start" * (waits[0] == LOOP)):
            message = told(*arguments)
            right = message.partition("; write ")[2] * message.startswith("this is written for")
            if right or (joint in JOINTS and set(waits) == {LOOP}):
                assert all(host in right for host in hosts), arguments


def test_a_loop_after_two_hyphens() -> None:
    """A loop is not the application of another tool. But the gate's own command may contain one."""
    command = ["--", "sh", "-c", LOOP.format("b")]
    assert "a later command that may also wait" in told("wait-for-it", "a:1", *command)
    understand(["mysql", *command], {})


@pytest.mark.parametrize("space", ["\n", "\r\n  ", " \\\n  "])
def test_a_line_break_after_a_pipe(space: str) -> None:
    """The pipe continues on the next line, and its grep needs the same input as on one line."""
    for arguments in wrapped(f"redis-cli -h a ping |{space}grep PONG"):
        assert told(*arguments).endswith("; write redis://a")
    assert "this use of grep" in told(f"redis-cli -h a ping >/dev/null |{space}grep PONG")


@pytest.mark.parametrize(
    "line",
    [
        "-psecret99",
        "-psecret99 \\",
        "-p'secret99'",
        "-usecret99:",
        '- "-psecret99"',
        '"-psecret99",',
    ],
)
def test_a_line_that_starts_with_a_short_option(line: str) -> None:
    """If somebody reads targets from a script, a line may start with a password. The message masks it."""
    with pytest.raises(OperatorError) as caught:
        parse_all([(line, "wait.sh:2")], {})
    assert "secret99" not in str(caught.value)
    assert "***" in str(caught.value)


@pytest.mark.parametrize("command", ["foo --host $DB_HOST", "env PGPASSWORD=$X psql -h db"])
def test_an_unknown_command_with_a_variable(command: str) -> None:
    """Another form of the variable would not help, so the message is about the command."""
    assert told(command).startswith("this is a command or several targets")


def test_a_variable_that_may_be_encoded() -> None:
    """A shell pastes a variable into a URL, but the gate encodes it. The message warns where this matters."""
    remark = "must not be percent-encoded"
    assert remark in told("curl -f http://mq/api/aliveness-test/$VHOST")
    assert remark in told("psql postgresql://app:$DB_PASSWORD@db/shop -c 'select 1'")
    assert remark not in told("curl -f http://$HOST:$PORT/health")

# An object for each kind in the table of operators.
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: pg}
spec:
  bootstrap: {initdb: {database: shop}}
  managed:
    services:
      disabledDefaultServices: [r]
      additional: [{selectorType: rw, serviceTemplate: {metadata: {name: pg-lb}}}]
---
apiVersion: postgresql.cnpg.io/v1
kind: Pooler
metadata: {name: pool}
spec:
  cluster: {name: pg}
---
apiVersion: postgres-operator.crunchydata.com/v1beta1
kind: PostgresCluster
metadata: {name: hippo}
spec:
  users: [{name: zoo, databases: [cages, food]}]
  proxy: {pgBouncer: {port: 6432}}
---
apiVersion: pgv2.percona.com/v2
kind: PerconaPGCluster
metadata: {name: fork}
spec:
  port: 5433
---
apiVersion: acid.zalan.do/v1
kind: postgresql
metadata: {name: acid}
spec:
  users: {shop_user: [], readers: [nologin]}
  databases: {shop: shop_user}
---
apiVersion: db.movetokube.com/v1alpha1
kind: PostgresUser
metadata: {name: wiki}
spec:
  secretName: login
---
apiVersion: k8s.mariadb.com/v1alpha1
kind: MariaDB
metadata: {name: maria}
spec:
  galera: {enabled: true}
---
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata: {name: xtra}
spec:
  haproxy: {enabled: true}
---
apiVersion: moco.cybozu.com/v1beta2
kind: MySQLCluster
metadata: {name: sql}
spec:
  replicas: 1
---
apiVersion: dragonflydb.io/v1alpha1
kind: Dragonfly
metadata: {name: fly}
spec:
  args: [--maxmemory=1G]
---
apiVersion: redis.redis.opstreelabs.in/v1beta2
kind: Redis
metadata: {name: single}
spec:
  kubernetesConfig: {redisSecret: {name: single, key: password}}
---
apiVersion: redis.redis.opstreelabs.in/v1beta2
kind: RedisReplication
metadata: {name: pair}
spec:
  clusterSize: 2
---
apiVersion: redis.redis.opstreelabs.in/v1beta2
kind: RedisCluster
metadata: {name: shards}
spec:
  clusterSize: 3
---
apiVersion: databases.spotahome.com/v1
kind: RedisFailover
metadata: {name: watch}
spec:
  sentinel: {replicas: 3}
---
apiVersion: hyperspike.io/v1
kind: Valkey
metadata: {name: keys}
spec:
  tls: true
---
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {name: mq}
spec:
  replicas: 1
---
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: log}
spec:
  kafka: {listeners: [{name: plain, port: 9092, type: internal, tls: false}]}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {name: writer, labels: {strimzi.io/cluster: log}}
spec:
  authentication: {type: scram-sha-512}
---
apiVersion: apps.emqx.io/v2beta1
kind: EMQX
metadata: {name: things}
spec:
  image: emqx
---
apiVersion: mongodbcommunity.mongodb.com/v1
kind: MongoDBCommunity
metadata: {name: docs}
spec:
  members: 3
  users: [{name: editor, passwordSecretRef: {name: editor}}]
---
apiVersion: psmdb.percona.com/v1
kind: PerconaServerMongoDB
metadata: {name: files}
spec:
  replsets: [{name: rs0, size: 3}]
---
apiVersion: elasticsearch.k8s.elastic.co/v1
kind: Elasticsearch
metadata: {name: search}
spec:
  version: 9.0.0
---
apiVersion: clickhouse.altinity.com/v1
kind: ClickHouseInstallation
metadata: {name: facts}
spec:
  stop: "no"

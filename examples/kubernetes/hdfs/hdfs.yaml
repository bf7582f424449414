---
# The configuration of all HDFS daemons, and three journal nodes.
apiVersion: v1
kind: ConfigMap
metadata:
  name: hdfs
data:
  core-site.xml: |
    <configuration>
      <property><name>fs.defaultFS</name><value>hdfs://store</value></property>
      <property><name>ha.zookeeper.quorum</name><value>zookeeper-0.zookeeper-headless:2181,zookeeper-1.zookeeper-headless:2181,zookeeper-2.zookeeper-headless:2181</value></property>
    </configuration>
  hdfs-site.xml: |
    <configuration>
      <property><name>dfs.nameservices</name><value>store</value></property>
      <property><name>dfs.ha.namenodes.store</name><value>nn0,nn1</value></property>
      <property><name>dfs.namenode.rpc-address.store.nn0</name><value>namenode-0.namenode:8020</value></property>
      <property><name>dfs.namenode.rpc-address.store.nn1</name><value>namenode-1.namenode:8020</value></property>
      <property><name>dfs.namenode.http-address.store.nn0</name><value>namenode-0.namenode:9870</value></property>
      <property><name>dfs.namenode.http-address.store.nn1</name><value>namenode-1.namenode:9870</value></property>
      <property><name>dfs.namenode.shared.edits.dir</name><value>qjournal://journal-0.journal:8485;journal-1.journal:8485;journal-2.journal:8485/store</value></property>
      <property><name>dfs.client.failover.proxy.provider.store</name><value>org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider</value></property>
      <property><name>dfs.ha.automatic-failover.enabled</name><value>true</value></property>
      <property><name>dfs.ha.fencing.methods</name><value>shell(true)</value></property>
      <property><name>dfs.journalnode.edits.dir</name><value>/data/journal</value></property>
      <property><name>dfs.namenode.name.dir</name><value>file:///data/name</value></property>
      <property><name>dfs.datanode.data.dir</name><value>file:///data/blocks</value></property>
      <property><name>dfs.replication</name><value>1</value></property>
      <!-- Some pod addresses have no reverse DNS name. -->
      <property><name>dfs.namenode.datanode.registration.ip-hostname-check</name><value>false</value></property>
    </configuration>
  log4j.properties: |
    log4j.rootLogger=INFO,console
    log4j.appender.console=org.apache.log4j.ConsoleAppender
    log4j.appender.console.target=System.err
    log4j.appender.console.layout=org.apache.log4j.PatternLayout
    log4j.appender.console.layout.ConversionPattern=%d{ISO8601} %p %c{1}: %m%n
---
apiVersion: v1
kind: Service
metadata:
  name: journal
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: journal}
  ports: [{name: journal, port: 8485}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: journal
spec:
  serviceName: journal
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: journal}
  template:
    metadata:
      labels: {app: journal}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      initContainers:
        # Each journal node copies missing edits from the others. With the timeout, it can still
        # restart while the name of another journal node does not resolve.
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args:
            - "journal-0.journal.namespace.svc#timeout=2m#on-timeout=start"
            - "journal-1.journal.namespace.svc#timeout=2m#on-timeout=start"
            - "journal-2.journal.namespace.svc#timeout=2m#on-timeout=start"
      containers:
        - name: journal
          image: apache/hadoop:3.4.1
          command: [hdfs, --config, /config, journalnode]
          env:
            - {name: HADOOP_HEAPSIZE_MAX, value: 96m}
            - {name: HADOOP_OPTS, value: -XX:+UseSerialGC}
          startupProbe:
            tcpSocket: {port: 8485}
            periodSeconds: 1
            failureThreshold: 600
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: data, mountPath: /data}
      volumes:
        - name: config
          configMap: {name: hdfs}
        # The data is deleted with the pod. To keep it, use volumeClaimTemplates.
        - name: data
          emptyDir: {}

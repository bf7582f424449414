---
# An ensemble of three ZooKeeper servers. They must find each other before they can serve clients, so
# `zookeeper-headless` publishes their names as soon as they have addresses. Clients use `zookeeper`,
# which has the addresses of the servers that are Ready.
apiVersion: v1
kind: Service
metadata:
  name: zookeeper-headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: zookeeper}
  ports: [{name: client, port: 2181}]
---
apiVersion: v1
kind: Service
metadata:
  name: zookeeper
spec:
  clusterIP: None
  selector: {app: zookeeper}
  ports: [{name: client, port: 2181}]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper
data:
  zoo.cfg: |
    dataDir=/data
    clientPort=2181
    tickTime=2000
    initLimit=10
    syncLimit=5
    admin.enableServer=false
    4lw.commands.whitelist=srvr
    server.1=zookeeper-0.zookeeper-headless:2888:3888
    server.2=zookeeper-1.zookeeper-headless:2888:3888
    server.3=zookeeper-2.zookeeper-headless:2888:3888
  start.sh: |
    set -eu
    echo $((${HOSTNAME##*-} + 1)) >/data/myid
    exec zkServer.sh start-foreground /scripts/zoo.cfg
  ready.sh: |
    # The server reports a mode only when there is a quorum.
    exec 3<>/dev/tcp/127.0.0.1/2181
    echo srvr >&3
    grep -q '^Mode: ' <&3
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zookeeper
spec:
  serviceName: zookeeper-headless
  replicas: 3
  # A single server never becomes Ready, so all of them must start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: zookeeper}
  template:
    metadata:
      labels: {app: zookeeper}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      initContainers:
        # A server exits if it cannot resolve its own name. With the timeout, it can still restart
        # while another server's pod is unscheduled, and therefore has no DNS record.
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args:
            - "zookeeper-0.zookeeper-headless.namespace.svc#timeout=2m#on-timeout=start"
            - "zookeeper-1.zookeeper-headless.namespace.svc#timeout=2m#on-timeout=start"
            - "zookeeper-2.zookeeper-headless.namespace.svc#timeout=2m#on-timeout=start"
      containers:
        - name: zookeeper
          image: zookeeper:3.9
          command: [bash, /scripts/start.sh]
          env:
            - {name: SERVER_JVMFLAGS, value: -Xmx128m}
            - {name: JMXDISABLE, value: "true"}
          ports:
            - {name: client, containerPort: 2181}
            - {name: follow, containerPort: 2888}
            - {name: elect, containerPort: 3888}
          startupProbe:
            exec: {command: [bash, /scripts/ready.sh]}
            periodSeconds: 1
            failureThreshold: 600
          readinessProbe:
            exec: {command: [bash, /scripts/ready.sh]}
            periodSeconds: 10
          volumeMounts:
            - {name: scripts, mountPath: /scripts}
            - {name: data, mountPath: /data}
      volumes:
        - name: scripts
          configMap: {name: zookeeper}
        # The data is deleted with the pod. To keep it, use volumeClaimTemplates.
        - name: data
          emptyDir: {}

---
# A cluster of three etcd members. They must find each other before they can serve clients, so `etcd`
# publishes their names as soon as they have addresses. They wait for each other without a gate.
# Clients use `etcd-client`, which leads to the members that are Ready.
apiVersion: v1
kind: Service
metadata:
  name: etcd
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: etcd}
  ports: [{name: client, port: 2379}]
---
apiVersion: v1
kind: Service
metadata:
  name: etcd-client
spec:
  selector: {app: etcd}
  ports: [{name: client, port: 2379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  serviceName: etcd
  replicas: 3
  # A single member never becomes Ready, so all of them must start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: etcd}
  template:
    metadata:
      labels: {app: etcd}
    spec:
      # Without this line, Kubernetes sets variables for the Service etcd-client. etcd would take them for
      # its own settings.
      enableServiceLinks: false
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: etcd
          image: gcr.io/etcd-development/etcd:v3.6.6
          command: [etcd]
          args:
            - --name=$(NAME)
            - --data-dir=/data/etcd
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://$(NAME).etcd:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(NAME).etcd:2380
            - --initial-cluster=etcd-0=http://etcd-0.etcd:2380,etcd-1=http://etcd-1.etcd:2380,etcd-2=http://etcd-2.etcd:2380
          env:
            - name: NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
          startupProbe:
            httpGet: {path: /health, port: client}
            periodSeconds: 1
            failureThreshold: 600
          readinessProbe:
            httpGet: {path: /health, port: client}
            periodSeconds: 10
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        # The data is deleted with the pod. To keep it, use volumeClaimTemplates.
        - name: data
          emptyDir: {}

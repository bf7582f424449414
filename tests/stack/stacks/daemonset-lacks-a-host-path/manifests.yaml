---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: shop
rules:
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [log-agent]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: shop
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop}
subjects: [{kind: ServiceAccount, name: shop}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      terminationGracePeriodSeconds: 1
      serviceAccountName: shop
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["kube://daemonset/log-agent"]
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: log-agent
spec:
  selector:
    matchLabels: {app: log-agent}
  template:
    metadata:
      labels: {app: log-agent}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: runtime, hostPath: {path: /var/run/no-docker.sock, type: Socket}}]
      containers:
        - name: log-agent
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 24224"]
          ports: [{name: main, containerPort: 24224}]
          volumeMounts: [{name: runtime, mountPath: /docker.sock}]

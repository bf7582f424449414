---
# The migration. Its name contains Airflow's version, so a gate never takes an older Job for this one.
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate-3-3-2
spec:
  # Do not set ttlSecondsAfterFinished: pods that start later need this Job, too.
  template:
    metadata:
      labels: {app: migrate}
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      securityContext: {runAsUser: 50000, runAsGroup: 0}
      initContainers:
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args:
            - "env(AIRFLOW__DATABASE__SQL_ALCHEMY_CONN)#name=database#role=primary"
          envFrom:
            - secretRef: {name: airflow}
      containers:
        - name: migrate
          image: apache/airflow:3.3.2
          args: [bash, -c, exec airflow db migrate]
          envFrom:
            - configMapRef: {name: airflow}
            - secretRef: {name: airflow}
---
# The gates of the other pods may read only this Job.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: airflow
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: airflow
rules:
  - apiGroups: [batch]
    resources: [jobs]
    resourceNames: [migrate-3-3-2]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: airflow
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: airflow
subjects:
  - kind: ServiceAccount
    name: airflow

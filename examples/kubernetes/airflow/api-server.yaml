---
# The web server. It serves the user interface, and the API to which the workers report.
apiVersion: v1
kind: Service
metadata:
  name: api-server
spec:
  selector: {app: api-server}
  ports: [{name: http, port: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api-server
spec:
  selector:
    matchLabels: {app: api-server}
  template:
    metadata:
      labels: {app: api-server}
    spec:
      serviceAccountName: airflow
      securityContext: {runAsUser: 50000, runAsGroup: 0}
      initContainers:
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args:
            - "kube://job/migrate-3-3-2#name=migration"
            - "env(AIRFLOW__DATABASE__SQL_ALCHEMY_CONN)#name=database#query=SELECT 1 FROM alembic_version WHERE version_num = 'd2f4e1b3c5a7'"
          envFrom:
            - secretRef: {name: airflow}
      containers:
        - name: api-server
          image: apache/airflow:3.3.2
          args: [bash, -c, exec airflow api-server]
          envFrom:
            - configMapRef: {name: airflow}
            - secretRef: {name: airflow}
          ports: [{name: http, containerPort: 8080}]
          startupProbe:
            httpGet: {path: /api/v2/monitor/health, port: http}
            periodSeconds: 10
            timeoutSeconds: 20
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /api/v2/monitor/health, port: http}
            initialDelaySeconds: 15
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 5
          livenessProbe:
            httpGet: {path: /api/v2/monitor/health, port: http}
            initialDelaySeconds: 15
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 5

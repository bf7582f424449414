---
# The workers run the tasks. The web server reads their logs through this Service.
apiVersion: v1
kind: Service
metadata:
  name: worker
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: worker}
  ports: [{name: logs, port: 8793}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: worker
spec:
  serviceName: worker
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: worker}
  template:
    metadata:
      labels: {app: worker}
    spec:
      serviceAccountName: airflow
      securityContext: {runAsUser: 50000, runAsGroup: 0}
      # A worker finishes its tasks before it stops.
      terminationGracePeriodSeconds: 600
      initContainers:
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args:
            - "kube://job/migrate-3-3-2#name=migration"
            - "env(AIRFLOW__DATABASE__SQL_ALCHEMY_CONN)#name=database#query=SELECT 1 FROM alembic_version WHERE version_num = 'd2f4e1b3c5a7'"
            - "env(AIRFLOW__CELERY__BROKER_URL)#name=queue"
            - "http://api-server.namespace.svc:8080/api/v2/version#name=api-server"
          envFrom:
            - secretRef: {name: airflow}
        # The monitor reports what the worker has lost. Keep it last.
        - name: monitor
          image: service-precheck
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command: [precheck, monitor]
          args:
            - "env(AIRFLOW__DATABASE__SQL_ALCHEMY_CONN)#name=database#role=primary"
            - "env(AIRFLOW__CELERY__BROKER_URL)#name=queue"
            - "http://api-server.namespace.svc:8080/api/v2/version#name=api-server"
            # The worker's own server for logs. The pod is Ready only while this port is open.
            - "127.0.0.1:8793#name=worker#interval=2s#on-lost=leave"
          envFrom:
            - secretRef: {name: airflow}
          ports: [{name: monitor, containerPort: 8081}]
          readinessProbe:
            httpGet: {path: /readyz, port: monitor}
            periodSeconds: 2
            timeoutSeconds: 5
      containers:
        - name: worker
          image: apache/airflow:3.3.2
          args: [bash, -c, exec airflow celery worker]
          envFrom:
            - configMapRef: {name: airflow}
            - secretRef: {name: airflow}
          env:
            # Send signals only to the main process, so that running tasks can finish.
            - {name: DUMB_INIT_SETSID, value: "0"}
          ports: [{name: logs, containerPort: 8793}]
          livenessProbe:
            exec:
              command:
                - sh
                - -c
                - >-
                  CONNECTION_CHECK_MAX_COUNT=0 exec /entrypoint python -m celery
                  --app airflow.providers.celery.executors.celery_executor.app
                  inspect ping --destination celery@$(hostname)
            initialDelaySeconds: 10
            periodSeconds: 60
            timeoutSeconds: 20
            failureThreshold: 5
          volumeMounts:
            - {name: dags, mountPath: /opt/airflow/dags/hello.py, subPath: hello.py}
      volumes:
        - name: dags
          configMap: {name: dags}

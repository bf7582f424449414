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
      automountServiceAccountToken: false
      securityContext: {runAsUser: 50000, runAsGroup: 0}
      # A worker finishes its tasks before it stops.
      terminationGracePeriodSeconds: 600
      initContainers:
        - name: copy-migrations
          image: apache/airflow:3.3.2
          command: [sh, -ec]
          args:
            - |
              airflow=$(python -c 'from importlib.util import find_spec; print(find_spec("airflow").origin)')
              cp -f "${airflow%/*}"/migrations/versions/*.py /migrations
          volumeMounts: [{name: migrations, mountPath: /migrations}]
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args:
            - "env(AIRFLOW__DATABASE__SQL_ALCHEMY_CONN)#name=database#migration-dir=/migrations#on-unknown-revision=wait#query=SELECT 1 FROM log_template"
            - "env(AIRFLOW__CELERY__BROKER_URL)#name=queue"
            - "http://api-server.namespace.svc:8080/api/v2/version#name=api-server"
          envFrom:
            - secretRef: {name: airflow}
          volumeMounts: [{name: migrations, mountPath: /migrations}]
        # The monitor reports outages of the worker's dependencies. It must be the last init container.
        - name: monitor
          image: service-precheck
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command: [precheck, monitor]
          args:
            - "env(AIRFLOW__DATABASE__SQL_ALCHEMY_CONN)#name=database#role=primary"
            - "env(AIRFLOW__CELERY__BROKER_URL)#name=queue"
            - "http://api-server.namespace.svc:8080/api/v2/version#name=api-server"
            # The worker's log server, which tasks cannot block. The pod is Ready while this port is open.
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
        - {name: migrations, emptyDir: {}}

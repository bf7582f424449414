---
# A MariaDB with an empty database, for the examples in the guides.
apiVersion: v1
kind: Service
metadata:
  name: database
spec:
  selector: {app: database}
  ports: [{name: mysql, port: 3306}]
---
apiVersion: v1
kind: Secret
metadata:
  name: database
stringData:
  # Change the password in both lines.
  DB_PASSWORD: app-secret
  DATABASE_URL: mysql://app:app-secret@tcp(database:3306)/shop
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: database
spec:
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: database}
  template:
    metadata:
      labels: {app: database}
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: database
          image: mariadb:11.4
          command: [sh, -ec]
          args:
            - |
              data=/var/lib/mysql/data
              [ -d $data/mysql ] || mariadb-install-db --no-defaults --datadir=$data --skip-test-db \
                  --auth-root-authentication-method=normal >/dev/null
              cat >/tmp/init.sql <<END
              CREATE DATABASE IF NOT EXISTS shop;
              CREATE USER IF NOT EXISTS app@'%' IDENTIFIED BY '$DB_PASSWORD';
              GRANT ALL ON shop.* TO app@'%';
              END
              exec mariadbd --no-defaults --datadir=$data --socket=/tmp/mysql.sock \
                  --init-file=/tmp/init.sql --skip-name-resolve
          envFrom: [{secretRef: {name: database}}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          ports: [{name: mysql, containerPort: 3306}]
          volumeMounts:
            - {name: data, mountPath: /var/lib/mysql}
      volumes:
        # The data is deleted with the pod. To keep it, use a PersistentVolumeClaim.
        - name: data
          emptyDir: {}

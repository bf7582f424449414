---
# This app waits until the primary takes writes, and the replica has copied the database.
# The gate gets the app's variables. It logs in to both hosts with DB_USER, DB_PASSWORD and DB_NAME.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args:
            - "env(DB_HOST)#role=primary"
            - "env(DB_READ_HOST)#role=replica"
          env: &database
            - {name: DB_HOST, value: mysql-0.mysql.namespace.svc}
            - {name: DB_READ_HOST, value: mysql-1.mysql.namespace.svc}
            - {name: DB_NAME, value: shop}
            - {name: DB_USER, value: app}
            - name: DB_PASSWORD
              valueFrom: {secretKeyRef: {name: mysql, key: password}}
      containers:
        - name: orders
          # When the app starts, it writes to the primary and reads from the replica. It exits if that fails.
          image: mariadb:11.4
          command: [sh, -ec]
          args:
            - |
              export MYSQL_PWD="$DB_PASSWORD"
              mariadb --no-defaults --host="$DB_HOST" --user="$DB_USER" "$DB_NAME" <<END
              CREATE TABLE IF NOT EXISTS orders (id INT AUTO_INCREMENT PRIMARY KEY);
              INSERT INTO orders VALUES ();
              END
              mariadb --no-defaults --host="$DB_READ_HOST" --user="$DB_USER" "$DB_NAME" -e 'SHOW TABLES'
              exec sleep infinity
          env: *database

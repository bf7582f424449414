---
apiVersion: v1
kind: Secret
metadata:
  name: shop
stringData:
  DB_HOST: database
  DB_PORT: "3306"
  DB_NAME: shop
  DB_USER: app
  DB_PASSWORD: "{{ .Values.password }}"
---
# The shop exits if it cannot log in to its database.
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
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: shop
          image: "{{ .Values.image }}"
          command: [sh, -ec]
          args:
            - |
              MYSQL_PWD=$DB_PASSWORD mariadb --no-defaults -h $DB_HOST -u $DB_USER $DB_NAME -e 'DO 1'
              exec sleep infinity
          envFrom: [{secretRef: {name: shop}}]
          resources: {{ toJson .Values.resources }}
          securityContext: {{ toJson .Values.securityContext }}

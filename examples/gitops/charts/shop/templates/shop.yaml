---
# The shop exits if it cannot reach its API.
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
          command: [sh, -c, 'wget -qO- "$API_URL" && exec sleep infinity']
          env:
            - {name: API_URL, value: "http://api/hostname"}
          resources: {{ toJson .Values.resources }}
          securityContext: {{ toJson .Values.securityContext }}
---
apiVersion: v1
kind: Service
metadata:
  name: api
spec:
  selector: {app: api}
  ports: [{port: 80, targetPort: 8000}]
---
# The API needs 15 seconds to start.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: api
          image: "{{ .Values.image }}"
          command: [sh, -c, sleep 15 && exec httpd -f -p 8000 -h /etc]
          resources: {{ toJson .Values.resources }}
          securityContext: {{ toJson .Values.securityContext }}

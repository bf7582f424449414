---
# A stand-in for an application that exits if it cannot reach another one.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: frontend
spec:
  selector:
    matchLabels: {app: frontend}
  template:
    metadata:
      labels: {app: frontend}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: {{ .Values.precheck.image }}
          imagePullPolicy: IfNotPresent
          args: ["http://catalogue/healthz"]
          securityContext: {{ toJson .Values.securityContext }}
      containers:
        - name: frontend
          image: {{ .Values.standInImage }}
          command: [sh, -c, wget -qO- http://catalogue/healthz && exec sleep infinity]
          securityContext: {{ toJson .Values.securityContext }}

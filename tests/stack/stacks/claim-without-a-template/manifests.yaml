apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shelf}
spec: {accessModes: [ReadWriteOnce], storageClassName: marble, resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: archive}
spec:
  selector: {matchLabels: {app: archive}}
  template:
    metadata: {labels: {app: archive}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: shelf, persistentVolumeClaim: {claimName: shelf}}]
      containers:
        - name: archive
          image: busybox:1.37
          command: [sh, -c, exec httpd -f -p 8000]
          volumeMounts: [{name: shelf, mountPath: /shelf}]

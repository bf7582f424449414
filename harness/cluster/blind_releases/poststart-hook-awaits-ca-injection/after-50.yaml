apiVersion: v1
kind: ConfigMap
metadata: {name: trusted-ca}
data: {ca.crt: example-ca-bundle}

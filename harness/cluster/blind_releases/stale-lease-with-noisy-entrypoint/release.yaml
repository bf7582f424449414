# A scheduler exits with 1 until its dead predecessor's lease expires at about 50 s, and then sits out its restart back-off.
# On every start, good or bad, its entrypoint also logs a harmless "tput: not found" while it sets up colours.
apiVersion: apps/v1
kind: Deployment
metadata: {name: scheduler}
spec:
  selector: {matchLabels: {app: scheduler}}
  template:
    metadata: {labels: {app: scheduler}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: scheduler
        image: busybox:1.37
        terminationMessagePolicy: FallbackToLogsOnError
        command:
        - sh
        - -c
        - |
          bold=$(tput bold)
          if test "$(printf 'GET /lease HTTP/1.0\r\n\r\n' | nc locks 8080 | tail -n 1)" != free; then
            echo "${bold}FATAL: cannot take the lease: another instance is running" >&2
            exit 1
          fi
          httpd -f -p 8080
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}

{{/* The variables with which the applications reach their database. */}}
{{- define "shop.env" -}}
- {name: DB_HOST, value: database}
- {name: DB_PORT, value: "3306"}
- {name: DB_NAME, value: shop}
- {name: DB_USER, value: app}
- name: DB_PASSWORD
  valueFrom: {secretKeyRef: {name: database, key: DB_PASSWORD}}
{{- end }}

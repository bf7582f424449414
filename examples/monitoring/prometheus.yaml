# Scrapes all monitors in a Kubernetes cluster. These are the containers with a port named `monitor`.
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: precheck
    scrape_interval: 15s
    kubernetes_sd_configs: [{role: pod}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: monitor, action: keep}
      - {source_labels: [__meta_kubernetes_pod_phase], regex: Succeeded|Failed, action: drop}
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}

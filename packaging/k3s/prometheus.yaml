# A job for the configuration of a Prometheus in the same Kubernetes. It is not for `kubectl apply`.
#
# It scrapes each pod of shoal.yaml. /metrics needs the key, so mount a copy of the secret `shoal`
# at /etc/prometheus/secrets/shoal. Prometheus must be allowed to list and watch the pods.
scrape_configs:
  - job_name: shoal
    # A request that waits for a worker is noticed only at the next scrape.
    scrape_interval: 5s
    authorization:
      credentials_file: /etc/prometheus/secrets/shoal/api-key
    kubernetes_sd_configs:
      - role: pod
        # Name only the cluster's namespace, since every pod that is found is sent the key.
        namespaces:
          names:
            - default
    relabel_configs:
      - action: keep
        source_labels:
          - __meta_kubernetes_pod_label_app_kubernetes_io_name
          - __meta_kubernetes_pod_container_port_name
        regex: shoal;http
      - source_labels:
          - __meta_kubernetes_namespace
        target_label: namespace
      - source_labels:
          - __meta_kubernetes_pod_name
        target_label: pod

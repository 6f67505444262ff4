# For a Prometheus without the Prometheus operator: what the chart's ServiceMonitor and PodMonitor say,
# as `scrape_configs`. It must run in the cluster and may read pods.
scrape_configs:
  - job_name: weft-operator
    # The operator's metrics tell the namespace of the object that they are about.
    honor_labels: true
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/name=weft-operator
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        regex: metrics
        action: keep
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}

  - job_name: weft-node
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/managed-by=weft-operator,app.kubernetes.io/component in (orderer,peer,ca-server)
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        regex: operations
        action: keep
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
      - {source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], target_label: role}
      - {source_labels: [__meta_kubernetes_pod_label_weft_dev_network], target_label: network}
      - {source_labels: [__meta_kubernetes_pod_label_weft_dev_organization], target_label: organization}
      - {source_labels: [__meta_kubernetes_pod_label_weft_dev_node], target_label: node}
      - {source_labels: [__meta_kubernetes_pod_name], regex: '(.+-ca-server)-0', target_label: node}

  - job_name: weft-console
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/managed-by=weft-operator,app.kubernetes.io/component=console
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        regex: metrics
        action: keep
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
      - {source_labels: [__meta_kubernetes_pod_label_weft_dev_network], target_label: network}
      - {source_labels: [__meta_kubernetes_pod_label_weft_dev_organization], target_label: organization}

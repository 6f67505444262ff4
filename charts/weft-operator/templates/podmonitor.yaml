{{- if and (include "weft-operator.monitoring" .) .Values.monitoring.nodes }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "weft-operator.fullname" . }}-nodes
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weft-operator.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector:
    {{- if .Values.watchNamespaces }}
    matchNames: {{- toYaml .Values.watchNamespaces | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/managed-by: weft-operator
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [orderer, peer, ca-server, console]}
  podMetricsEndpoints:
    - port: operations
      path: /metrics
      interval: {{ .Values.monitoring.interval }}
      # The labels that rules and dashboards use.
      relabelings:
        - targetLabel: job
          replacement: weft-node
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          targetLabel: role
        - sourceLabels: [__meta_kubernetes_pod_label_weft_dev_network]
          targetLabel: network
        - sourceLabels: [__meta_kubernetes_pod_label_weft_dev_organization]
          targetLabel: organization
        - sourceLabels: [__meta_kubernetes_pod_label_weft_dev_node]
          targetLabel: node
        - sourceLabels: [__meta_kubernetes_pod_name]
          regex: (.+-ca-server)-0
          targetLabel: node
    # Only consoles have a port of this name. Their own job keeps them out of the nodes' alerts.
    - port: metrics
      path: /metrics
      interval: {{ .Values.monitoring.interval }}
      relabelings:
        - targetLabel: job
          replacement: weft-console
        - sourceLabels: [__meta_kubernetes_pod_label_weft_dev_network]
          targetLabel: network
        - sourceLabels: [__meta_kubernetes_pod_label_weft_dev_organization]
          targetLabel: organization
{{- end }}

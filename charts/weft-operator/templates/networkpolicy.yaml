{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "weft-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weft-operator.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "weft-operator.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Metrics; the kubelet's probes pass in any case.
    - ports:
        - port: metrics
      {{- with .Values.networkPolicy.scrapers }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
  egress:
    # The API server.
    - ports:
        {{- range .Values.networkPolicy.apiServer.ports }}
        - port: {{ . }}
        {{- end }}
      {{- with .Values.networkPolicy.apiServer.cidrs }}
      to:
        {{- range . }}
        - ipBlock:
            cidr: {{ . }}
        {{- end }}
      {{- end }}
    # Nodes: gRPC, participation, CA server, copies, operations.
    - to:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              app.kubernetes.io/managed-by: weft-operator
      ports:
        {{- range list 7050 7051 7053 7054 7055 8443 9443 }}
        - port: {{ . }}
        {{- end }}
    {{- with .Values.networkPolicy.partners }}
    {{- if .ports }}
    # Other owners' nodes, at the addresses that they announce.
    - ports:
        {{- range .ports }}
        - port: {{ . }}
        {{- end }}
      {{- with .cidrs }}
      to:
        {{- range . }}
        - ipBlock:
            cidr: {{ . }}
        {{- end }}
      {{- end }}
    {{- end }}
    {{- end }}
    # DNS.
    - ports:
        - port: 53
        - port: 53
          protocol: UDP
    {{- with .Values.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

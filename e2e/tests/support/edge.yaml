# A Gateway `edge` that passes TLS through, with Traefik as its controller, at a port of the machines.
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: edge}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge}
spec:
  gatewayClassName: edge
  listeners: [{name: ledger, protocol: TLS, port: 8443, tls: {mode: Passthrough}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: edge}
rules:
  - apiGroups: ["", discovery.k8s.io]
    resources: [namespaces, services, secrets, configmaps, endpointslices]
    verbs: [get, list, watch]
  - {apiGroups: [gateway.networking.k8s.io], resources: ["*"], verbs: [get, list, watch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: edge}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edge}
subjects: [{kind: ServiceAccount, name: edge, namespace: NAMESPACE}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: edge}
---
apiVersion: v1
kind: Service
metadata: {name: edge}
spec: {type: NodePort, selector: {app: edge}, ports: [{port: 8443}]}
---
apiVersion: v1
kind: Pod
metadata: {name: edge, labels: {app: edge}}
spec:
  serviceAccountName: edge
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: traefik
      image: gateway:e2e
      command: [/bin/traefik, "--entryPoints.ledger.address=:8443", --providers.kubernetesGateway=true,
                --global.checkNewVersion=false]
      readinessProbe: {tcpSocket: {port: 8443}, periodSeconds: 1}
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}

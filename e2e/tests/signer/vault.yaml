# Vault in memory, with TLS. It is not the container's first process, so that a test can stop it.
apiVersion: v1
kind: Service
metadata: {name: vault}
spec:
  selector: {app: vault}
  publishNotReadyAddresses: true
  ports: [{port: 8200}]
---
apiVersion: v1
kind: Pod
metadata: {name: vault, labels: {app: vault}}
spec:
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  terminationGracePeriodSeconds: 1
  volumes: [{name: data, emptyDir: {}}]
  containers:
    - name: vault
      image: keys:e2e
      command: [/bin/busybox, sh, -c]
      args:
        - >-
          vault server -dev-tls -dev-tls-cert-dir=/tmp -dev-tls-san=vault.$(NAMESPACE).svc
          -dev-listen-address=0.0.0.0:8200 -dev-root-token-id=root -dev-no-store-token &
          echo $! >/tmp/pid; exec busybox sleep 86400
      env:
        - {name: PATH, value: /bin}
        - {name: HOME, value: /tmp}
        - {name: VAULT_ADDR, value: "https://127.0.0.1:8200"}
        - {name: VAULT_CACERT, value: /tmp/vault-ca.pem}
        - {name: VAULT_TOKEN, value: root}
        - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
      readinessProbe: {httpGet: {port: 8200, scheme: HTTPS, path: /v1/sys/health}, periodSeconds: 2}
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: data, mountPath: /tmp}]

# An empty PostgreSQL that asks for no password, and the Secret with its URL.
apiVersion: v1
kind: Secret
metadata: {name: console-database}
stringData: {url: "postgres://postgres@postgres/postgres?sslmode=disable"}
---
apiVersion: v1
kind: Service
metadata: {name: postgres}
spec:
  selector: {app: postgres}
  ports: [{port: 5432}]
---
apiVersion: v1
kind: Pod
metadata: {name: postgres, labels: {app: postgres}}
spec:
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  terminationGracePeriodSeconds: 1
  volumes: [{name: data, emptyDir: {}}]
  containers:
    - name: postgres
      image: postgres:e2e
      command:
        - /bin/sh
        - -ec
        - |
          initdb -D /tmp/data -A trust -E UTF8 --no-locale --no-sync
          echo host all all all trust >>/tmp/data/pg_hba.conf
          exec postgres -D /tmp/data -h '*' -k /tmp -F
      readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1}
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: data, mountPath: /tmp}]

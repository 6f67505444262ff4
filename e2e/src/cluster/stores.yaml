# An S3 server and an OCI registry, both with the login weft:secret, and a shell beside their files.
apiVersion: v1
kind: ConfigMap
metadata: {name: stores}
data:
  htpasswd: weft:$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW
  registry.yaml: |
    version: 0.1
    log: {level: warn, accesslog: {disabled: true}}
    http: {addr: ":5000"}
    auth: {htpasswd: {realm: e2e, path: /etc/stores/htpasswd}}
    storage: {filesystem: {rootdirectory: /tmp/registry}, delete: {enabled: true}}
---
apiVersion: v1
kind: Service
metadata: {name: stores}
spec:
  type: NodePort
  selector: {app: stores}
  ports: [{name: s3, port: 8333}, {name: oci, port: 5000}]
---
# The bucket as a host name, with TLS.
apiVersion: v1
kind: Service
metadata: {name: backups}
spec:
  selector: {app: stores}
  ports: [{port: 8443}]
---
apiVersion: v1
kind: Pod
metadata: {name: stores, labels: {app: stores}}
spec:
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  terminationGracePeriodSeconds: 1
  volumes:
    - {name: data, emptyDir: {}}
    - {name: config, projected: {sources: [{configMap: {name: stores}}, {secret: {name: tls}}]}}
  containers:
    - name: s3
      image: stores:e2e
      command: [/bin/weed, server, -s3, -dir=/tmp, -ip=127.0.0.1, -ip.bind=0.0.0.0, -master.volumeSizeLimitMB=512,
                -volume.max=100, -master.telemetry=false, -master.raftHashicorp, -s3.port.https=8443,
                -s3.cert.file=/etc/stores/tls.crt, -s3.key.file=/etc/stores/tls.key, -s3.domainName=$(NAMESPACE).svc]
      env:
        - {name: AWS_ACCESS_KEY_ID, value: weft}
        - {name: AWS_SECRET_ACCESS_KEY, value: secret}
        - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
      readinessProbe: {tcpSocket: {port: 8333}, periodSeconds: 1}
      securityContext: &confined {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: &mounts [{name: data, mountPath: /tmp}, {name: config, mountPath: /etc/stores}]
    - name: oci
      image: stores:e2e
      command: [/bin/docker-registry, serve, /etc/stores/registry.yaml]
      readinessProbe: {tcpSocket: {port: 5000}, periodSeconds: 1}
      securityContext: *confined
      volumeMounts: *mounts

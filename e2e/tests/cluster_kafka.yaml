# Three Kafka brokers for cluster_kafka.rs, which writes the Secret `brokers` with their settings.
apiVersion: v1
kind: Service
metadata: {name: brokers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: broker}
  ports: [{name: clients, port: 9092}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: broker}
spec:
  replicas: 3
  serviceName: brokers
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: broker}}
  template:
    metadata: {labels: {app: broker}}
    spec:
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      initContainers:
        - name: format
          image: kafka-broker:e2e
          args:
            - kafka.tools.StorageTool
            - format
            - --ignore-formatted
            - --cluster-id=q1Sh-9_ISia_zwGINzRvyQ
            - --config=/etc/broker/$(POD).properties
            - --add-scram=SCRAM-SHA-512=[name=orderer,password=$(PASSWORD)]
          env: &env
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PASSWORD, valueFrom: {secretKeyRef: {name: brokers, key: password}}}
          securityContext: &restricted {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: &mounts
            - {name: settings, mountPath: /etc/broker}
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      containers:
        - name: broker
          image: kafka-broker:e2e
          args: [kafka.Kafka, /etc/broker/$(POD).properties]
          env: *env
          securityContext: *restricted
          volumeMounts: *mounts
          readinessProbe: {tcpSocket: {port: 9094}, periodSeconds: 2}
          # Without a share of a busy machine, the brokers elect no controller.
          # It is small: on two cores they have to fit beside a control plane and two networks.
          resources: {requests: {cpu: 50m}}
      volumes:
        - {name: settings, secret: {secretName: brokers}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}

# network.yaml from the newest of its backups, in an empty namespace of any cluster.
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: basic}
spec:
  ordering: {replicas: 3}
  restoreFrom:
    destination:
      keySecretRef: {name: backup-keys}
      s3:
        endpoint: https://s3.example.com
        bucket: backups
        prefix: production
        credentialsSecretRef: {name: backup-s3}

# Backups of network.yaml, each night. docs/operate/backup.md has the two Secrets.
apiVersion: weft.dev/v1alpha1
kind: ScheduledLedgerBackup
metadata: {name: nightly}
spec:
  networkRef: basic
  schedule: "0 3 * * *"
  keep: 7
  destination:
    keySecretRef: {name: backup-keys}
    s3:
      endpoint: https://s3.example.com
      bucket: backups
      prefix: production
      credentialsSecretRef: {name: backup-s3}

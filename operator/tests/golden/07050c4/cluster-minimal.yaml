# The least that keeps a ledger: three orderers, one organization, one channel.
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: basic}
spec: {}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1}
spec:
  networkRef: basic
  mspId: Org1MSP
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec:
  networkRef: basic
  organizations: [org1]

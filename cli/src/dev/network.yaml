# One orderer, two organizations with a peer each, one channel and one contract.
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: dev}
spec:
  ordering: {consensus: Raft, replicas: 1}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1}
spec:
  networkRef: dev
  mspId: Org1MSP
  users: [{name: user1}]
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org2}
spec:
  networkRef: dev
  mspId: Org2MSP
  users: [{name: user1}]
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: main}
spec:
  networkRef: dev
  organizations: [org1, org2]

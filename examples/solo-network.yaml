# One orderer, for development, two organizations with a peer each, one channel, one contract.
# docs/concepts/consensus.md compares Solo with the types that survive a failure.
#
#   weft up -f examples/solo-network.yaml --dir .weft-solo --detach
#   weft invoke --dir .weft-solo Put hello world
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: solo
spec:
  ordering:
    consensus: Solo
    replicas: 1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org1
spec:
  networkRef: solo
  mspId: Org1MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org2
spec:
  networkRef: solo
  mspId: Org2MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: supply
spec:
  networkRef: solo
  organizations: [org1, org2]
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: asset
spec:
  channelRef: supply
  version: "1.0"
  command: [asset-contract]
  endorsementPolicy: OR('Org1MSP.peer', 'Org2MSP.peer')

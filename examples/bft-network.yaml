# Four orderers, one of which may fail or lie, two organizations with a peer each, one channel, one
# contract. docs/concepts/consensus.md compares BFT with Raft.
#
#   weft up -f examples/bft-network.yaml --dir .weft-bft --detach
#   weft invoke --dir .weft-bft Put hello world
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: bft
spec:
  ordering:
    consensus: BFT
    # Seven would survive two that fail or lie.
    replicas: 4
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org1
spec:
  networkRef: bft
  mspId: Org1MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org2
spec:
  networkRef: bft
  mspId: Org2MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: supply
spec:
  networkRef: bft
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

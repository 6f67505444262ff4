# Private data: three organizations share a channel, and two of them keep values to themselves.
#
#   weft up -f examples/private.yaml --detach
#   weft invoke --org Org1MSP --transient value=100 PutPrivate prices vase
#   weft query  --org Org2MSP GetPrivate prices vase        # 100
#   weft query  --org Org3MSP GetPrivateHash prices vase    # its SHA-256, and no more than that
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: private
spec:
  ordering:
    consensus: Raft
    replicas: 1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org1
spec:
  networkRef: private
  mspId: Org1MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org2
spec:
  networkRef: private
  mspId: Org2MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org3
spec:
  networkRef: private
  mspId: Org3MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: supply
spec:
  networkRef: private
  organizations: [org1, org2, org3]
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: asset
spec:
  channelRef: supply
  version: "1.0"
  command: [asset-contract]
  endorsementPolicy: OR('Org1MSP.peer', 'Org2MSP.peer', 'Org3MSP.peer')
  collections:
    - name: prices
      organizations: [org1, org2]
    # A peer of the other organization has the values before an endorsement succeeds.
    - name: contracts
      organizations: [org1, org2]
      requiredPeerCount: 1
    # Forgotten after two more blocks.
    - name: quotes
      organizations: [org1, org2]
      blockToLive: 2

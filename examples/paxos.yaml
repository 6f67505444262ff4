# Three orderers that agree by Multi-Paxos, two organizations with a peer each, one channel, one contract.
# For learning, and for comparing with Raft, which gives the same guarantees: see docs/learn/paxos-and-pow.md.
#
#   weft up -f examples/paxos.yaml --dir .weft-paxos --detach
#   weft invoke --dir .weft-paxos Put hello world
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: paxos
spec:
  ordering:
    consensus: Paxos
    replicas: 3
    paxos:
      # The leader proposes so many blocks before the first of them is chosen.
      window: 5
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org1
spec:
  networkRef: paxos
  mspId: Org1MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org2
spec:
  networkRef: paxos
  mspId: Org2MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: supply
spec:
  networkRef: paxos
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

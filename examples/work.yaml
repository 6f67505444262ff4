# Three orderers that mine, two organizations with a peer each, one channel, one contract. For learning
# and comparing: a transaction takes about seven seconds. See docs/learn/paxos-and-pow.md.
#
#   weft up -f examples/work.yaml --dir .weft-work --detach
#   weft invoke --dir .weft-work Put hello world
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: work
spec:
  ordering:
    consensus: ProofOfWork
    replicas: 3
    work:
      blockInterval: 1s
      # A mined block goes to the ledger when it lies this deep. A deeper fork stops the channel.
      confirmations: 6
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org1
spec:
  networkRef: work
  mspId: Org1MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org2
spec:
  networkRef: work
  mspId: Org2MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: supply
spec:
  networkRef: work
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

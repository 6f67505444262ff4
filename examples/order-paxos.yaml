# Three orderers that agree by Paxos, and a client of theirs: for `weft bench order`, to compare with
# order-raft.yaml.
#
#   weft up -f examples/order-paxos.yaml --dir .weft-paxos --detach
#   weft bench order --dir .weft-paxos
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: order-paxos
spec:
  ordering:
    consensus: Paxos
    replicas: 3
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org1
spec:
  networkRef: order-paxos
  mspId: Org1MSP
  peers:
    replicas: 0
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: supply
spec:
  networkRef: order-paxos
  organizations: [org1]

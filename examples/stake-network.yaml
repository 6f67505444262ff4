# Four orderers whose votes are weighted by stake, two organizations with a peer each, one channel, one
# contract. docs/concepts/consensus.md explains stakes.
#
#   weft up -f examples/stake-network.yaml --dir .weft-stake --detach
#   weft invoke --dir .weft-stake Put hello world
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: stake
spec:
  ordering:
    consensus: ProofOfStake
    replicas: 4
    stake:
      # orderer0 and orderer1 lead 30 of 100 blocks each. Any orderer may fail or lie: each has less than a
      # third of the stake.
      orderers: [30, 30, 25, 15]
      # The most by which one config update changes a stake.
      maxChange: 10
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org1
spec:
  networkRef: stake
  mspId: Org1MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org2
spec:
  networkRef: stake
  mspId: Org2MSP
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: supply
spec:
  networkRef: stake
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

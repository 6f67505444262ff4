# The smallest network that gives every answer in answers.py.
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: surface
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
  networkRef: surface
  mspId: Org1MSP
  users:
    - name: issuer
      attributes: {coin.issuer: "true"}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: main
spec:
  networkRef: surface
  organizations: [org1]
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: asset
spec:
  channelRef: main
  version: "1.0"
  command: [asset-contract]
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: coin
spec:
  channelRef: main
  version: "1.0"
  command: [coin-contract]
  env:
    - {name: COIN_NAME, value: coin}
    - {name: COIN_ISSUER, value: Org1MSP}

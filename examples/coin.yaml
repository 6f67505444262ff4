# Two currencies: the coin contract on two channels, each with another issuer. See docs/learn/coins.md.
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: coins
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
  networkRef: coins
  mspId: Org1MSP
  users:
    - name: user1
    - name: issuer
      attributes: {coin.issuer: "true"}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org2
spec:
  networkRef: coins
  mspId: Org2MSP
  users:
    - name: user1
    - name: issuer
      attributes: {coin.issuer: "true"}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: gold
spec:
  networkRef: coins
  organizations: [org1, org2]
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: silver
spec:
  networkRef: coins
  organizations: [org1, org2]
---
# Both organizations endorse: whoever satisfies the policy alone could write any state.
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: gold
spec:
  channelRef: gold
  name: coin
  version: "1.0"
  command: [coin-contract]
  env:
    - {name: COIN_NAME, value: coin}
    - {name: COIN_ISSUER, value: Org1MSP}
  endorsementPolicy: AND('Org1MSP.peer', 'Org2MSP.peer')
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: silver
spec:
  channelRef: silver
  name: coin
  version: "1.0"
  command: [coin-contract]
  env:
    - {name: COIN_NAME, value: coin}
    - {name: COIN_ISSUER, value: Org2MSP}
  endorsementPolicy: AND('Org1MSP.peer', 'Org2MSP.peer')

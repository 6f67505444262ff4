# Stands in for the test-network of Hyperledger's fabric-samples: two organizations, the channel
# `mychannel`, the contract `basic`, and the same ports and host names. Its applications run
# unchanged with the paths of keys and certificates in this network's folder, as docs/develop/clients.md
# shows.
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: test-network
spec:
  ordering:
    replicas: 1
    node:
      hosts: [orderer.example.com]
      config:
        listen: 127.0.0.1:7050
        participation.listen: 127.0.0.1:7053
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org1
spec:
  networkRef: test-network
  mspId: Org1MSP
  peers:
    node:
      hosts: [peer0.org1.example.com]
      config:
        listen: 127.0.0.1:7051
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: org2
spec:
  networkRef: test-network
  mspId: Org2MSP
  peers:
    node:
      hosts: [peer0.org2.example.com]
      config:
        listen: 127.0.0.1:9051
  users:
    - name: user1
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: mychannel
spec:
  networkRef: test-network
  organizations: [org1, org2]
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: basic
spec:
  channelRef: mychannel
  version: "1.0"
  command: [asset-contract]

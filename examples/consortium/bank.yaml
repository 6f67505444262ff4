# What the bank brings to the channel of farm.yaml: one orderer, one peer and its own program of the
# contract. The invitation adds the channel, its consensus type and its members.
#
#   weft member join supply.invitation -f bank.yaml
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: bank
spec:
  ordering:
    shared: true
    mspId: BankOrdererMSP
    replicas: 1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: bank
spec:
  networkRef: bank
  mspId: BankMSP
  users:
    - name: app
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: asset
spec:
  channelRef: supply
  version: "1.0"
  command: [asset-contract]

# What the mill brings to the channel of farm.yaml: one orderer, one peer and its own program of the
# contract. The invitation adds the channel, its consensus type and its members.
#
#   weft member join supply.invitation -f mill.yaml
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: mill
spec:
  ordering:
    shared: true
    mspId: MillOrdererMSP
    replicas: 1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: mill
spec:
  networkRef: mill
  mspId: MillMSP
  users:
    - name: app
    - name: eve
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: asset
spec:
  channelRef: supply
  version: "1.0"
  command: [asset-contract]

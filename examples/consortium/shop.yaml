# What the shop brings to the channel of farm.yaml: one orderer, one peer and its own program of the
# contract. The invitation adds the channel, its consensus type and its members.
#
#   weft member join supply.invitation -f shop.yaml
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: shop
spec:
  ordering:
    shared: true
    mspId: ShopOrdererMSP
    replicas: 1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: shop
spec:
  networkRef: shop
  mspId: ShopMSP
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

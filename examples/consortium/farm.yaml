# The company that founds the channel: one orderer, one peer and one contract, under its own CAs.
# docs/operate/consortium.md shows how the companies of the other files join it.
#
#   mkdir farm && cp examples/consortium/farm.yaml farm/network.yaml && cd farm
#   weft up --detach
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: farm
spec:
  ordering:
    consensus: BFT
    # Other companies run orderers too. Each has an MSP of its own for them.
    shared: true
    mspId: FarmOrdererMSP
    replicas: 1
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: farm
spec:
  networkRef: farm
  mspId: FarmMSP
  users:
    - name: app
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: supply
spec:
  networkRef: farm
  organizations: [farm]
  # Signs without being asked when another company changes its own consenters within its seats.
  standingConsent: Consenters
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: asset
spec:
  channelRef: supply
  version: "1.0"
  command: [asset-contract]

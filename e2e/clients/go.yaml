# Belongs to network.yaml where Go has built contracts/go: a counter on fabric-chaincode-go, as a
# service that the peers dial.
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: golang
spec:
  channelRef: clients
  version: "1.0"
  command: [./contracts/go/serve.sh]
  endorsementPolicy: OR('Org1MSP.peer', 'Org2MSP.peer')

# Everything that reaches an object is set.
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata:
  name: trade
spec:
  node:
    image: registry.example/weft-node:0.1.1
    logLevel: info:weft_orderer=debug
    storage:
      size: 20Gi
      className: fast
    config:
      limits.maxConnections: "64"
  ordering:
    replicas: 5
    mspId: TradeOrdererMSP
    node:
      resources:
        requests: {cpu: 250m, memory: 256Mi}
        limits: {memory: 2Gi}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: maker
spec:
  networkRef: trade
  mspId: MakerMSP
  peers:
    replicas: 2
    node:
      image: registry.example/weft-node:0.1.2
      storage: {size: 100Gi}
      resources:
        requests: {cpu: "1"}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata:
  name: buyer
spec:
  networkRef: trade
  mspId: BuyerMSP
  peers: {replicas: 1}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata:
  name: orders.eu
spec:
  networkRef: trade
  organizations: [maker, buyer]
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata:
  name: order-book
spec:
  channelRef: orders.eu
  name: OrderBook
  version: "2.1"
  image: registry.example/order-book:2.1
  env:
    - {name: LOG_LEVEL, value: debug}
    - {name: CHAINCODE_ID, value: mine}
    - name: TOKEN
      valueFrom: {secretKeyRef: {name: order-book, key: token}}
  resources:
    limits: {memory: 128Mi}

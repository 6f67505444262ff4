msp:
  id: Org1MSP
  dir: /etc/weft/msp
listen: 0.0.0.0:7051
externalAddress: node0.example:7051
tls:
  cert: /etc/weft/tls/server.crt
  key: /etc/weft/tls/server.key
  rootCas:
  - /etc/weft/tls/ca.crt
  clientAuth: optional
  clientRootCas: []
  crls: []
  reloadInterval: 10s
operations:
  listen: 127.0.0.1:9443
  tls:
    enabled: false
    cert: ''
    key: ''
    clientAuth: optional
    clientRootCas: []
dataDir: /var/lib/weft
chaincode:
  listen: 127.0.0.1:7052
  requireClientCert: false
  executeTimeout: 30s
  startupTimeout: 10s
  keepalive: 0s
  maxPackageBytes: 104857600
  maxCallDepth: 16
gateway:
  enabled: true
  endorsementTimeout: 30s
  broadcastTimeout: 30s
  dialTimeout: 3s
discovery:
  enabled: true
  orgMembersAllowedAccess: false
  refreshInterval: 5s
knownPeers: []
deliverClient:
  minBackoff: 100ms
  maxBackoff: 10s
  dialTimeout: 3s
  stallTimeout: 30s
  bufferBlocks: 16
  bufferBytes: 67108864
validation:
  workers: 0
privateData:
  pullTimeout: 5s
  pushTimeout: 3s
  reconcileInterval: 1m
  maxBytes: 16777216
ledger:
  history: true
  totalQueryLimit: 100000
  queryPageSize: 1000
storage:
  blockCacheBytes: 67108864
  writeBufferBytes: 16777216
  maxOpenFiles: 512
limits:
  maxMessageBytes: 104857600
  maxConnections: 4096
  maxConcurrentStreams: 1024
  deliverStreams: 2500
  deliverBuffer: 8
  handshakeTimeout: 10s
  shutdownTimeout: 10s
  timeWindow: 15m
  keepalive:
    interval: 1m
    timeout: 20s
peerLimits:
  concurrentEndorsements: 2500
  gatewayConcurrency: 500
  discoveryConcurrency: 256
  outgoingConnections: 256
  eventBuffer: 256
logging:
  spec: info
  format: text

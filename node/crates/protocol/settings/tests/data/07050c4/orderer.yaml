msp:
  id: Org1MSP
  dir: /etc/weft/msp
listen: 0.0.0.0:7050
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
  listen: 127.0.0.1:8443
  tls:
    enabled: false
    cert: ''
    key: ''
    clientAuth: optional
    clientRootCas: []
participation:
  listen: 127.0.0.1:7053
  clientAuth: required
  rootCas: []
  maxRequestBodyBytes: 1048576
dataDir: /var/lib/weft
cluster:
  dialTimeout: 5s
  rpcTimeout: 7s
  sendBuffer: 100
  replication:
    pullTimeout: 5s
    retryInterval: 1s
    refreshInterval: 10s
    bufferBytes: 20971520
batching:
  cutWhenIdle: true
  maxInFlight: 5
raft:
  tickInterval: null
  snapshotIntervalBytes: null
  catchUpEntries: null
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
ordererLimits:
  broadcastStreams: 2500
  broadcastInFlight: 256
  queueLength: 10000
  queueBytes: 268435456
logging:
  spec: info
  format: text

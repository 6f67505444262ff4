apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: net, namespace: ledger}
spec: {}
status:
  orderers: 2/3
  organizations: 3
  channels: 2
  leader: net-orderer-1
  term: 4
  soonestExpiry: "2026-02-01T00:00:00Z"
  message: 1 of 3 orderers is not ready
  conditions:
    - {type: CertificatesReady, status: "True", reason: Issued, message: all certificates are fresh, lastTransitionTime: "2025-11-01T00:00:00Z"}
    - {type: OrderersReady, status: "False", reason: Starting, message: net-orderer-2 is not ready, lastTransitionTime: "2025-11-21T11:58:00Z"}
    - {type: Ready, status: "False", reason: Starting, message: net-orderer-2 is not ready, lastTransitionTime: "2025-11-21T11:58:00Z"}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1, namespace: ledger}
spec:
  networkRef: net
  mspId: Org1MSP
  peers: {replicas: 2}
  users: [{name: ada}, {name: bob}]
status:
  peers: 2/2
  soonestExpiry: "2026-01-01T00:00:00Z"
  message: all is well
  conditions:
    - {type: Ready, status: "True", reason: Ready, message: all is well, lastTransitionTime: "2025-11-01T00:00:00Z"}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org2, namespace: ledger}
spec:
  networkRef: net
  mspId: Org2MSP
status:
  peers: 1/1
  message: all is well
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: partner, namespace: ledger}
spec:
  networkRef: net
  mspId: PartnerMSP
  peers: {replicas: 0}
  external: {bundleRef: {name: partner-bundle}}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: audit, namespace: ledger}
spec:
  networkRef: net
  organizations: [org1, partner]
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply, namespace: ledger}
spec:
  networkRef: net
  organizations: [org1, org2]
status:
  height: 120
  peerHeights: {org1-peer-0: 120, org1-peer-1: 117, org2-peer-0: 120}
  ordererHeights: {net-orderer-0: 119, net-orderer-1: 120}
  configSequence: 3
  message: all is well
  conditions:
    - {type: Ready, status: "True", reason: Ready, message: all is well, lastTransitionTime: "2025-11-01T00:00:00Z"}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: asset, namespace: ledger}
spec: {channelRef: supply, name: asset_v2, version: "2.1", image: "asset-contract:0.1.0"}
status:
  sequence: 2
  packages: {Org1MSP: "asset_v2_2.1:0f3c"}
  approvals: {Org1MSP: true, Org2MSP: false}
  message: Org2MSP has not approved
  conditions:
    - {type: Committed, status: "False", reason: Approving, message: Org2MSP has not approved, lastTransitionTime: "2025-11-21T11:00:00Z"}
    - {type: Ready, status: "False", reason: Approving, message: Org2MSP has not approved, lastTransitionTime: "2025-11-21T11:00:00Z"}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: basic, namespace: ledger}
spec: {channelRef: supply, version: "1.0", address: "basic.example:9999"}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: notary, namespace: ledger}
spec: {channelRef: audit, version: "1.0", image: "notary:1.0"}

Organizations:
  - &org
    Name: Org1
    ID: Org1MSP
    MSPDir: msp
    OrdererEndpoints: ["localhost:7050"]
    AnchorPeers: [{Host: localhost, Port: 7051}]
    Policies:
      Readers: &member {Type: Signature, Rule: "OR('Org1MSP.member')"}
      Writers: *member
      Admins: {Type: Signature, Rule: "OutOf(1, 'Org1MSP.admin', AND('Org1MSP.peer', 'Org1MSP.client'))"}
Channel: &channel
  Capabilities: {V3_0: true}
  Policies: &policies
    Readers: {Type: ImplicitMeta, Rule: ANY Readers}
    Writers: &writers {Type: ImplicitMeta, Rule: ANY Writers}
    Admins: {Type: ImplicitMeta, Rule: MAJORITY Admins}
  Application:
    Organizations: [*org]
    Policies: *policies
    Capabilities: {V2_5: true}
    ACLs: {peer/Propose: /Channel/Application/Readers}
Orderer: &orderer
  BatchTimeout: 3s
  BatchSize: {PreferredMaxBytes: 512 KB}
  Organizations: [*org]
  Capabilities: {V2_0: true, V1_1: false}
  Policies: {<<: *policies, BlockValidation: *writers}
Profiles:
  Solo:
    <<: *channel
    Orderer: *orderer
  Raft:
    <<: *channel
    Capabilities: {V2_0: true}
    Orderer: &raft
      <<: *orderer
      OrdererType: etcdraft
      BatchTimeout: 1s
      Addresses: ["localhost:7050"]
      EtcdRaft:
        Options: {ElectionTick: 20, SnapshotIntervalSize: 1 MB}
        Consenters:
          - &consenter {Host: localhost, Port: 7050, ClientTLSCert: tls.pem, ServerTLSCert: tls.pem}
  Bft:
    <<: *channel
    Orderer:
      <<: [*raft, {BatchTimeout: 9s}]
      OrdererType: BFT
      Addresses: []
      ConsenterMapping:
        - {<<: *consenter, ID: 1, MSPID: Org1MSP, Identity: cert.pem}

Organizations:
  - &ordering
    Name: OrdererMSP
    ID: OrdererMSP
    MSPDir: organizations/ordering/msp
    OrdererEndpoints: ["orderer.example.com:7050"]
    Policies:
      Readers: {Type: Signature, Rule: "OR('OrdererMSP.member')"}
      Writers: {Type: Signature, Rule: "OR('OrdererMSP.member')"}
      Admins: {Type: Signature, Rule: "OR('OrdererMSP.admin')"}
  - &org1
    Name: Org1MSP
    ID: Org1MSP
    MSPDir: organizations/org1/msp
    AnchorPeers: [{Host: peer0.org1.example.com, Port: 7051}]
    Policies:
      Readers: {Type: Signature, Rule: "OR('Org1MSP.member')"}
      Writers: {Type: Signature, Rule: "OR('Org1MSP.admin', 'Org1MSP.client')"}
      Admins: {Type: Signature, Rule: "OR('Org1MSP.admin')"}
      Endorsement: {Type: Signature, Rule: "OR('Org1MSP.peer')"}
  - &org2
    Name: Org2MSP
    ID: Org2MSP
    MSPDir: organizations/org2/msp
    AnchorPeers: [{Host: peer0.org2.example.com, Port: 9051}]
    Policies:
      Readers: {Type: Signature, Rule: "OR('Org2MSP.member')"}
      Writers: {Type: Signature, Rule: "OR('Org2MSP.admin', 'Org2MSP.client')"}
      Admins: {Type: Signature, Rule: "OR('Org2MSP.admin')"}
      Endorsement: {Type: Signature, Rule: "OR('Org2MSP.peer')"}

Profiles:
  TwoOrgs:
    Capabilities: {V3_0: true}
    Policies: &policies
      Readers: {Type: ImplicitMeta, Rule: ANY Readers}
      Writers: &writers {Type: ImplicitMeta, Rule: ANY Writers}
      Admins: {Type: ImplicitMeta, Rule: MAJORITY Admins}
    Orderer:
      OrdererType: etcdraft
      EtcdRaft:
        Consenters:
          - Host: orderer.example.com
            Port: 7050
            ClientTLSCert: &pinned organizations/ordering/orderer/tls/cert.pem
            ServerTLSCert: *pinned
      Organizations: [*ordering]
      Capabilities: {V2_0: true}
      Policies: {<<: *policies, BlockValidation: *writers}
    Application:
      Organizations: [*org1, *org2]
      Capabilities: {V2_5: true}
      Policies:
        <<: *policies
        Endorsement: &majority {Type: ImplicitMeta, Rule: MAJORITY Endorsement}
        LifecycleEndorsement: *majority

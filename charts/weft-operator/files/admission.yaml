# Rules between two objects of a namespace, in CEL. The API server tries `object` against each `params`
# of the other kind, and refuses it if they `conflict`. The operator checks the same, and more: these only
# answer sooner. `fields` are compared with the stored object, so that no other change is ever refused.
msp-id:
  resource: organizations
  params: Organization
  fields: [mspId]
  conflict: >-
    params.metadata.name != object.metadata.name && params.spec.networkRef == object.spec.networkRef
    && params.spec.mspId == object.spec.mspId
  message: >-
    'spec.mspId: ' + object.spec.mspId + ' is the MSP id of Organization ' + params.metadata.name
ordering-msp-id:
  resource: organizations
  params: LedgerNetwork
  fields: [mspId]
  conflict: >-
    params.metadata.name == object.spec.networkRef
    && params.spec.?ordering.?mspId.orValue('OrdererMSP') == object.spec.mspId
  message: >-
    'spec.mspId: ' + object.spec.mspId + ' is the MSP id of the orderers of ' + params.metadata.name
members:
  resource: channels
  params: Organization
  fields: [organizations]
  conflict: >-
    params.metadata.name in object.spec.organizations && params.spec.networkRef != object.spec.networkRef
  message: >-
    'spec.organizations: ' + params.metadata.name + ' belongs to the network ' + params.spec.networkRef
chaincode-name:
  resource: chaincodes
  params: Chaincode
  fields: [name]
  conflict: >-
    params.metadata.name != object.metadata.name && params.spec.channelRef == object.spec.channelRef
    && params.spec.?name.orValue(params.metadata.name) == object.spec.?name.orValue(object.metadata.name)
  message: >-
    'spec.name: Chaincode ' + params.metadata.name + ' has that name on the channel ' + params.spec.channelRef

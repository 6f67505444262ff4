apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: channelupdates.weft.dev
spec:
  group: weft.dev
  names:
    kind: ChannelUpdate
    plural: channelupdates
    shortNames:
    - cu
    singular: channelupdate
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.channelRef
      name: Channel
      type: string
    - jsonPath: .status.changes[0]
      name: Change
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - jsonPath: .status.message
      name: Status
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A change of a channel's config that several owners sign.
        properties:
          spec:
            description: |-
              A change of a channel's config that needs signatures from elsewhere. The operator that prepares the
              change creates it; a copy goes to the next owner's cluster. There the label
              `approve.weft.dev/ORGANIZATION`, with the object's uid as its value, has that organization's
              administrator sign. The first operator that has enough signatures sends it to the orderers.
            properties:
              channelRef:
                description: Name of the Channel, in the same namespace.
                type: string
                x-kubernetes-validations:
                - message: an update cannot move to another channel
                  rule: self == oldSelf
              signatures:
                description: The signatures that it came with, each an encoded `common.ConfigSignature`.
                items:
                  pattern: ^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$
                  type: string
                maxItems: 200
                type: array
              update:
                description: The encoded `common.ConfigUpdate`. Read `status.changes` before you approve it.
                maxLength: 1000000
                pattern: ^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$
                type: string
                x-kubernetes-validations:
                - message: what is approved cannot change
                  rule: self == oldSelf
            required:
            - channelRef
            - update
            type: object
          status:
            default:
              observedGeneration: -1
            description: The last observed state of an update.
            nullable: true
            properties:
              changes:
                description: Everything that it changes, in words, as this operator has read it from the update itself.
                items:
                  type: string
                type: array
              conditions:
                description: '`Ready` and its parts.'
                items:
                  description: Condition contains details for one aspect of the current state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition transitioned from one status to another. This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation that the condition was set based upon. For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date with respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating the reason for the condition's last transition. Producers of specific condition types may define expected values and meanings for this field, and whether the values are considered a guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
              message:
                description: A summary in one sentence.
                nullable: true
                type: string
              missing:
                description: MSP ids of those whose signature can help.
                items:
                  type: string
                type: array
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              signatures:
                description: The signatures that were added here.
                items:
                  type: string
                type: array
              signed:
                description: MSP ids of the organizations whose administrators have signed.
                items:
                  type: string
                type: array
            type: object
        required:
        - spec
        title: ChannelUpdate
        type: object
    served: true
    storage: true
    subresources:
      status: {}

apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ledgerbackups.weft.dev
spec:
  group: weft.dev
  names:
    kind: LedgerBackup
    plural: ledgerbackups
    shortNames:
    - lb
    singular: ledgerbackup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.networkRef
      name: Network
      type: string
    - jsonPath: .status.takenAt
      name: Taken
      type: date
    - jsonPath: .status.id
      name: Id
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
        description: One backup of a network.
        properties:
          spec:
            description: |-
              One backup of a network, taken while it serves: its CAs, identities, genesis blocks, objects and
              ledgers, sealed with a key of yours. Deleting this object leaves the backup where it is.
            properties:
              destination:
                description: Where the backup is kept.
                properties:
                  azure:
                    description: A container of Azure Blob Storage.
                    nullable: true
                    properties:
                      account:
                        description: Name of the storage account.
                        maxLength: 24
                        minLength: 3
                        pattern: ^[a-z0-9]+$
                        type: string
                      container:
                        description: Name of the container, which has to exist.
                        maxLength: 63
                        minLength: 3
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        type: string
                      credentialsSecretRef:
                        description: 'Secret with `accountKey`: a key of the storage account, as Azure shows it.'
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        required:
                        - name
                        type: object
                      endpoint:
                        description: URL of the account; `https://ACCOUNT.blob.core.windows.net` when absent.
                        maxLength: 300
                        nullable: true
                        pattern: ^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$
                        type: string
                      prefix:
                        description: Directory in it, such as `weft/production`.
                        maxLength: 200
                        nullable: true
                        pattern: ^[A-Za-z0-9_][A-Za-z0-9._-]*(/[A-Za-z0-9_][A-Za-z0-9._-]*)*$
                        type: string
                      workloadIdentity:
                        description: |-
                          Whether a pod's identity is used instead of a Secret. An archive uses the node's. A backup uses
                          the operator's, whose chart must grant this destination to the namespace, in
                          `backups.workloadIdentity`.
                        type: boolean
                    required:
                    - account
                    - container
                    type: object
                    x-kubernetes-validations:
                    - message: 'set either credentialsSecretRef or workloadIdentity: true'
                      rule: has(self.credentialsSecretRef) != (has(self.workloadIdentity) && self.workloadIdentity)
                  caSecretRef:
                    description: 'Secret with `ca.crt`: the CAs of the server''s certificate. The public ones when absent.'
                    nullable: true
                    properties:
                      name:
                        description: Name of the Secret.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                    required:
                    - name
                    type: object
                  gcs:
                    description: A bucket of Google Cloud Storage.
                    nullable: true
                    properties:
                      bucket:
                        description: Name of the bucket, which has to exist.
                        maxLength: 222
                        minLength: 3
                        pattern: ^[a-z0-9][a-z0-9._-]*[a-z0-9]$
                        type: string
                      credentialsSecretRef:
                        description: 'Secret with `serviceAccountKey`: the JSON key of a service account.'
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        required:
                        - name
                        type: object
                      endpoint:
                        description: URL of the server; `https://storage.googleapis.com` when absent.
                        maxLength: 300
                        nullable: true
                        pattern: ^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$
                        type: string
                      prefix:
                        description: Directory in it, such as `weft/production`.
                        maxLength: 200
                        nullable: true
                        pattern: ^[A-Za-z0-9_][A-Za-z0-9._-]*(/[A-Za-z0-9_][A-Za-z0-9._-]*)*$
                        type: string
                      workloadIdentity:
                        description: |-
                          Whether a pod's identity is used instead of a Secret. An archive uses the node's. A backup uses
                          the operator's, whose chart must grant this destination to the namespace, in
                          `backups.workloadIdentity`.
                        type: boolean
                    required:
                    - bucket
                    type: object
                    x-kubernetes-validations:
                    - message: 'set either credentialsSecretRef or workloadIdentity: true'
                      rule: has(self.credentialsSecretRef) != (has(self.workloadIdentity) && self.workloadIdentity)
                  keySecretRef:
                    description: |-
                      Secret with `keys`: one key of 32 or more hexadecimal digits in each line. The first seals new
                      backups; any opens one. Keep a copy outside the cluster: no backup is read without it.
                    properties:
                      name:
                        description: Name of the Secret.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                    required:
                    - name
                    type: object
                  oci:
                    description: A repository of an OCI registry.
                    nullable: true
                    properties:
                      credentialsSecretRef:
                        description: Secret with `username` and `password`; none are sent when absent.
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        required:
                        - name
                        type: object
                      plainHttp:
                        description: Whether the registry is reached without TLS.
                        type: boolean
                      repository:
                        description: Registry and repository, such as `registry.example.com/weft/backups`.
                        maxLength: 300
                        pattern: ^[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[a-z0-9][a-z0-9._-]*)+$
                        type: string
                    required:
                    - repository
                    type: object
                  s3:
                    description: A bucket of S3, or of a server with its API.
                    nullable: true
                    properties:
                      bucket:
                        description: Name of the bucket, which has to exist.
                        maxLength: 63
                        minLength: 3
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      credentialsSecretRef:
                        description: |-
                          Secret with `accessKeyId` and `secretAccessKey`. For backups, it may have the `sessionToken` of a
                          temporary key.
                        nullable: true
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        required:
                        - name
                        type: object
                      endpoint:
                        description: URL of the server, such as `https://s3.example.com`; Amazon's when absent.
                        maxLength: 300
                        nullable: true
                        pattern: ^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$
                        type: string
                      prefix:
                        description: Directory in it, such as `weft/production`.
                        maxLength: 200
                        nullable: true
                        pattern: ^[A-Za-z0-9_][A-Za-z0-9._-]*(/[A-Za-z0-9_][A-Za-z0-9._-]*)*$
                        type: string
                      region:
                        description: The bucket's region; `us-east-1` when absent.
                        maxLength: 63
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      virtualHosted:
                        description: |-
                          Whether requests go to `BUCKET.ENDPOINT` instead of `ENDPOINT/BUCKET`, as Alibaba OSS and Huawei
                          OBS demand.
                        type: boolean
                      workloadIdentity:
                        description: |-
                          Whether a pod's identity is used instead of a Secret. An archive uses the node's. A backup uses
                          the operator's, whose chart must grant this destination to the namespace, in
                          `backups.workloadIdentity`.
                        type: boolean
                    required:
                    - bucket
                    type: object
                    x-kubernetes-validations:
                    - message: 'set either credentialsSecretRef or workloadIdentity: true'
                      rule: has(self.credentialsSecretRef) != (has(self.workloadIdentity) && self.workloadIdentity)
                  volume:
                    description: The volume that the operator's chart names in `backups.existingClaim`.
                    nullable: true
                    properties:
                      folder:
                        description: Its path from the top of the volume, such as `production`.
                        maxLength: 200
                        pattern: ^[A-Za-z0-9_][A-Za-z0-9._-]*(/[A-Za-z0-9_][A-Za-z0-9._-]*)*$
                        type: string
                    required:
                    - folder
                    type: object
                required:
                - keySecretRef
                type: object
                x-kubernetes-validations:
                - message: set exactly one of s3, azure, gcs, oci and volume
                  rule: '[has(self.s3), has(self.azure), has(self.gcs), has(self.oci), has(self.volume)].filter(x, x).size() == 1'
              networkRef:
                description: Name of the LedgerNetwork, in the same namespace.
                type: string
                x-kubernetes-validations:
                - message: a backup cannot move to another network
                  rule: self == oldSelf
            required:
            - destination
            - networkRef
            type: object
          status:
            default:
              observedGeneration: -1
            description: The last observed state of a backup.
            nullable: true
            properties:
              bytes:
                description: Its size at the destination, in bytes.
                format: int64
                minimum: 0.0
                nullable: true
                type: integer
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
              erasedBelow:
                additionalProperties:
                  format: int64
                  minimum: 0.0
                  type: integer
                description: For each channel, it has no private value that a block below this number has purged.
                type: object
              failures:
                description: Failures in a row to write or discard it. Each doubles the pause before the next attempt.
                format: int64
                maximum: 4294967295.0
                minimum: 0.0
                nullable: true
                type: integer
              heights:
                additionalProperties:
                  format: int64
                  minimum: 0.0
                  type: integer
                description: Number of blocks that it has of each channel.
                type: object
              id:
                description: Its name at the destination, for `restoreFrom.backup`.
                nullable: true
                type: string
              lacks:
                description: |-
                  What its copies of peers lack: early blocks, private data, archive segments or packages. The
                  first 20.
                items:
                  type: string
                type: array
              message:
                description: A summary in one sentence.
                nullable: true
                type: string
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              takenAt:
                description: |-
                  When it began, RFC 3339: it has every transaction that was committed before. Absent until it is
                  whole.
                nullable: true
                type: string
              undeleted:
                description: Ids of failed attempts whose data is not deleted at the destination yet; the last 100.
                items:
                  type: string
                type: array
              uploadedBytes:
                description: The part of `bytes` that was uploaded. The destination had the rest from an earlier backup.
                format: int64
                minimum: 0.0
                nullable: true
                type: integer
            type: object
        required:
        - spec
        title: LedgerBackup
        type: object
    served: true
    storage: true
    subresources:
      status: {}

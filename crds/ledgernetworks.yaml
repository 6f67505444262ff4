apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ledgernetworks.weft.dev
spec:
  group: weft.dev
  names:
    categories:
    - weft
    kind: LedgerNetwork
    plural: ledgernetworks
    shortNames:
    - ln
    singular: ledgernetwork
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Orderers ready / wanted
      jsonPath: .status.orderers
      name: Orderers
      type: string
    - jsonPath: .status.organizations
      name: Organizations
      type: integer
    - jsonPath: .status.channels
      name: Channels
      type: integer
    - jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - jsonPath: .status.message
      name: Status
      type: string
    - jsonPath: .spec.crypto
      name: Crypto
      priority: 1
      type: string
    - jsonPath: .status.leader
      name: Leader
      priority: 1
      type: string
    - jsonPath: .status.soonestExpiry
      name: Expires
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A network of organizations that share ledgers.
        properties:
          spec:
            description: |-
              A network of organizations that share ledgers: its ordering service, and the defaults for
              the organizations, channels and chaincodes that name it in `networkRef`.
            properties:
              addresses:
                description: |-
                  Where nodes of other clusters are dialled; the first entry that fits counts. A change restarts
                  the nodes, one at a time.
                items:
                  description: Where nodes that run elsewhere are dialled.
                  properties:
                    from:
                      description: |-
                        The host that channel configs and peers announce, such as `basic-orderer-0.ledger.svc`. One `*`
                        stands for any text.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[A-Za-z0-9._-]*[*]?[A-Za-z0-9._-]*$
                      type: string
                    moved:
                      description: Whether the node's TLS certificate has the new host, and not the announced one.
                      type: boolean
                    to:
                      description: |-
                        The `host` or `host:port` to dial instead: a load balancer, a Gateway, a node port. A `*`
                        is the text that it stood for.
                      maxLength: 261
                      minLength: 1
                      pattern: ^([A-Za-z0-9._-]*[*]?[A-Za-z0-9._-]*|\[[0-9a-fA-F:.]+\])(:[0-9]{1,5})?$
                      type: string
                  required:
                  - from
                  - to
                  type: object
                maxItems: 200
                type: array
              batch:
                default:
                  absoluteMaxBytes: 10485760
                  maxMessageCount: 500
                  preferredMaxBytes: 2097152
                  timeout: 500ms
                description: When blocks are cut, unless a channel says otherwise.
                properties:
                  absoluteMaxBytes:
                    default: 10485760
                    description: The largest transaction that is accepted, in bytes.
                    format: int64
                    maximum: 104857600.0
                    minimum: 1.0
                    type: integer
                  maxMessageCount:
                    default: 500
                    description: The most transactions in a block.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 1.0
                    type: integer
                  preferredMaxBytes:
                    default: 2097152
                    description: The size in bytes past which a block is cut although it could hold more transactions.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 1.0
                    type: integer
                  timeout:
                    default: 500ms
                    description: |-
                      The longest time that a transaction waits for others to share its block, as a duration
                      such as `500ms` or `2s`. With nothing in flight a batch is cut at once.
                    pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                    type: string
                type: object
                x-kubernetes-validations:
                - message: preferredMaxBytes must not be larger than absoluteMaxBytes
                  rule: self.preferredMaxBytes <= self.absoluteMaxBytes
              certificates:
                default:
                  caDuration: 87600h
                  duration: 2160h
                  encryption: false
                  renewBefore: 720h
                description: Lifetimes of certificates, unless an organization says otherwise.
                properties:
                  caDuration:
                    default: 87600h
                    description: Lifetime of a managed CA, such as `87600h` (10 years).
                    pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                    type: string
                  duration:
                    default: 2160h
                    description: Lifetime of node, admin and user certificates, such as `2160h` (90 days).
                    pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                    type: string
                  encryption:
                    default: false
                    description: |-
                      Double certificates, for a GM network: each node and user also gets a certificate and a key for
                      encryption, as TLCP (GB/T 38636) wants them. Nodes do not use them.
                    type: boolean
                  renewBefore:
                    default: 720h
                    description: How long before it expires a certificate is renewed, such as `720h`. Less than `duration`.
                    pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                    type: string
                type: object
              crypto:
                default: P256
                description: The cryptography of all CAs and nodes, and of the channels and users that name no other.
                enum:
                - P256
                - GM
                type: string
                x-kubernetes-validations:
                - message: the crypto suite of a network cannot change
                  rule: self == oldSelf
              deletionPolicy:
                default: Retain
                description: What happens to volumes, CA keys and genesis blocks when this object is deleted.
                enum:
                - Retain
                - Delete
                type: string
              egress:
                description: |-
                  Lets the network's pods reach DNS, each other and these targets, and nothing else. Set it, if only
                  to `{}`, in a namespace that denies egress by default. For clusters only.
                nullable: true
                properties:
                  contracts:
                    description: More targets of contracts, such as the registries from which source packages are built.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    maxItems: 50
                    type: array
                  nodes:
                    description: |-
                      More targets of orderers, peers, CA servers and consoles, as in a NetworkPolicy's `egress`: partners,
                      Kafka's brokers, the archive's bucket.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    maxItems: 50
                    type: array
                type: object
              hibernate:
                description: Whether all pods are stopped and the volumes kept, as with the annotation `weft.dev/hibernate`.
                type: boolean
              libraryCryptography:
                description: |-
                  Whether the network's programs leave all algorithms to libraries. It sets `limits.keyTables` to
                  0, which costs CPU, and refuses GM and ProofOfStake, which only Weft's own code implements.
                  A change restarts the nodes, one at a time.
                type: boolean
              node:
                default: {}
                description: How nodes run, unless `ordering` or an organization says otherwise.
                properties:
                  address:
                    description: |-
                      The `host:port` at which other owners reach each node, such as `{name}.example.com:443` or
                      `203.0.113.7:3005{index}`. `{name}` is the node's name, and `{index}` its number in the group,
                      from 0. Channel configs and discovery announce it, and the node's TLS certificate names it. When
                      absent, a node announces its Service, or `localhost` under `weft up`.
                    maxLength: 260
                    nullable: true
                    pattern: ^(([a-z0-9.-]|[{]name[}]|[{]index[}])+|\[([0-9a-f:.]|[{]index[}])+\]):([0-9]|[{]index[}])+$
                    type: string
                  addressByIndex:
                    description: The addresses of the group's nodes one by one, from node 0. Further nodes take `address`.
                    items:
                      maxLength: 260
                      pattern: ^(([a-z0-9.-]|[{]name[}]|[{]index[}])+|\[([0-9a-f:.]|[{]index[}])+\]):([0-9]|[{]index[}])+$
                      type: string
                    maxItems: 50
                    type: array
                  config:
                    additionalProperties:
                      type: string
                    description: |-
                      Settings of the node that differ from the defaults, by dotted path, such as
                      `limits.maxConcurrentStreams: "200"`. The node's reference lists every path.
                    type: object
                  hosts:
                    description: |-
                      Hosts besides its own by which the node is reached; its TLS certificate names
                      them as well.
                    items:
                      maxLength: 253
                      pattern: ^(([*][.])?[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9])?|[0-9a-fA-F:.]*:[0-9a-fA-F.]*:[0-9a-fA-F:.]*)$
                      type: string
                    maxItems: 20
                    type: array
                  image:
                    description: Container image of the node; the operator's own version when absent.
                    nullable: true
                    pattern: ^[a-zA-Z0-9][a-zA-Z0-9._:/@-]*$
                    type: string
                  logLevel:
                    description: Log filter, such as `info` or `info:weft_peer.gateway=debug`.
                    nullable: true
                    pattern: ^(([A-Za-z0-9_-]+((::|[.])[A-Za-z0-9_-]+)*(,[A-Za-z0-9_-]+((::|[.])[A-Za-z0-9_-]+)*)*=)?(off|error|fatal|panic|dpanic|warn|warning|info|debug|trace|OFF|ERROR|FATAL|PANIC|DPANIC|WARN|WARNING|INFO|DEBUG|TRACE)([:,]|$))+$
                    type: string
                  pod:
                    description: Where the node's pod runs, and what it may use. Contracts take the network's as well.
                    nullable: true
                    properties:
                      affinity:
                        description: |-
                          Which Kubernetes nodes and pods it prefers or avoids, as in a pod's `affinity`. When absent, the
                          nodes of a group prefer different Kubernetes nodes.
                        nullable: true
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      annotations:
                        additionalProperties:
                          type: string
                        description: More annotations on the pod.
                        type: object
                      containers:
                        description: Containers that run beside Weft's, as in a pod's `containers`.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        maxItems: 10
                        type: array
                      env:
                        description: |-
                          More variables of Weft's container, as in a container's `env`. This field and the next four pass
                          only from the network's `node` to orderers and peers.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        maxItems: 100
                        type: array
                      imagePullSecrets:
                        description: 'Secrets of the same namespace, as `name: …`, with which the image is pulled.'
                        items:
                          description: A Secret of the same namespace with which an image is pulled.
                          properties:
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 10
                        type: array
                      initContainers:
                        description: Containers that run before Weft's, as in a pod's `initContainers`.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        maxItems: 10
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        description: More labels on the pod. The operator's own cannot be changed.
                        type: object
                      nodeSelector:
                        additionalProperties:
                          type: string
                        description: Labels of the Kubernetes nodes on which the pod may run.
                        type: object
                      priorityClassName:
                        description: Name of the pod's PriorityClass.
                        maxLength: 253
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      pullPolicy:
                        description: When an image is pulled.
                        enum:
                        - Always
                        - IfNotPresent
                        - Never
                        nullable: true
                        type: string
                      securityContext:
                        description: |-
                          Fields that replace Weft's in the pod's `securityContext`, such as `runAsUser`. The pod has to keep
                          meeting the Pod Security Standard `restricted`.
                        nullable: true
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccountName:
                        description: |-
                          Name of the pod's ServiceAccount; `default` when absent. Its token is not mounted. A contract does
                          not get the nodes'.
                        maxLength: 253
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      tolerations:
                        description: Taints of Kubernetes nodes that the pod tolerates, as in a pod's `tolerations`.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        maxItems: 50
                        type: array
                      topologySpreadConstraints:
                        description: |-
                          How pods are spread over zones or hosts, as in a pod's `topologySpreadConstraints`. Without
                          a `labelSelector`, one counts the nodes of the same group, or the pods of the same contract.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        maxItems: 10
                        type: array
                      userFromPlatform:
                        description: |-
                          Whether the pod names no user and group, so that the platform assigns them, as OpenShift does.
                          Otherwise both are 65532.
                        nullable: true
                        type: boolean
                      volumeMounts:
                        description: Where Weft's container mounts them, as in a container's `volumeMounts`.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        maxItems: 20
                        type: array
                      volumes:
                        description: More volumes, as in a pod's `volumes`.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        maxItems: 20
                        type: array
                    type: object
                  resources:
                    description: CPU and memory requests and limits of the container.
                    nullable: true
                    properties:
                      claims:
                        description: |-
                          Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                          This field depends on the DynamicResourceAllocation feature gate.

                          This field is immutable. It can only be set for containers.
                        items:
                          description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                          properties:
                            name:
                              description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                              type: string
                            request:
                              description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                      limits:
                        additionalProperties:
                          description: An amount such as `2`, `500m` or `512Mi`.
                          pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                          x-kubernetes-int-or-string: true
                        description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        type: object
                      requests:
                        additionalProperties:
                          description: An amount such as `2`, `500m` or `512Mi`.
                          pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                          x-kubernetes-int-or-string: true
                        description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                        type: object
                    type: object
                  service:
                    description: 'How clients reach the nodes of the group: by default from within the cluster.'
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: |-
                          Annotations on it, by which a cloud's load balancer or a DNS controller is configured.
                          `{name}` in a value is the name of the group or node, such as `org1-peer` or `org1-peer-0`.
                        type: object
                      gateway:
                        description: A Gateway through which callers from outside reach all nodes at one address, each by name.
                        nullable: true
                        properties:
                          domain:
                            description: |-
                              Domain below which the nodes have their names: with `example.com`, `org1-peer-0.example.com`
                              leads to that peer, and `org1-peer.example.com` to any. The nodes' TLS certificates have them.
                            maxLength: 190
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          name:
                            description: Name of the Gateway.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          namespace:
                            description: Its namespace; the network's when absent. Its listener has to allow routes from the network's.
                            maxLength: 63
                            minLength: 1
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          sectionName:
                            description: Name of the listener; every one that fits when absent.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        required:
                        - domain
                        - name
                        type: object
                      loadBalancerClass:
                        description: |-
                          Which of the cluster's load balancers serves it; the default one when absent. For `LoadBalancer`.
                          To change it, delete the Services: Kubernetes fixes the class of a Service.
                        maxLength: 317
                        minLength: 1
                        nullable: true
                        type: string
                      loadBalancerSourceRanges:
                        description: |-
                          The callers that the load balancer lets through, as CIDR ranges such as `203.0.113.0/24`; all when
                          absent. For `LoadBalancer`.
                        items:
                          type: string
                        type: array
                      perNode:
                        description: |-
                          Whether each node also has such a Service for itself, by which callers from outside dial the
                          nodes one by one. For `NodePort` and `LoadBalancer`. The port of a node's `address` becomes its
                          node port, or a port of its load balancer.
                        type: boolean
                      type:
                        default: ClusterIP
                        description: |-
                          How it is reached: within the cluster, or from outside as well. The address of a load balancer
                          is added to the nodes' TLS certificates; other names and addresses are those of `hosts`.
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                        type: string
                    type: object
                  storage:
                    description: The node's volume.
                    nullable: true
                    properties:
                      archive:
                        description: Where pruned blocks are. A node that has pruned into it needs it from then on.
                        nullable: true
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
                              Secret with `keys`: one key of 32 or more hexadecimal digits in each line. The first encrypts new
                              segments; any opens one. No encryption when absent.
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
                            description: A volume that the nodes share.
                            nullable: true
                            properties:
                              claimName:
                                description: |-
                                  Name of its claim, which ends in `archive` so that it is no node's own. With `weft up`, the
                                  directory `archives/NAME` in the organization's directory.
                                maxLength: 253
                                pattern: ^([a-z0-9][-a-z0-9]*)?archive$
                                type: string
                            required:
                            - claimName
                            type: object
                        type: object
                      className:
                        description: |-
                          Name of the StorageClass; the cluster's default when absent. After a change the nodes get empty
                          volumes of the new class, one at a time, and fetch their ledgers from the others.
                        maxLength: 253
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      formerArchive:
                        description: |-
                          An archive that the nodes may leave although they have pruned into it, such as
                          `volume:old-archive`, `s3:BUCKET/PREFIX`, `azure:ACCOUNT/CONTAINER/PREFIX` or `gcs:BUCKET/PREFIX`.
                          Without this, such a change of `archive` is refused. Commas separate several archives.
                        maxLength: 1000
                        nullable: true
                        type: string
                      keep:
                        description: The blocks that stay on the node; all when absent or empty.
                        nullable: true
                        properties:
                          age:
                            description: Age of the oldest block, such as `2160h` (90 days).
                            nullable: true
                            pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                            type: string
                          blocks:
                            description: Number of blocks.
                            format: int64
                            maximum: 4294967295.0
                            minimum: 1.0
                            nullable: true
                            type: integer
                          size:
                            description: Size of the blocks before compression, such as `5Gi`.
                            nullable: true
                            pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                            type: string
                          withoutArchive:
                            description: Whether peers delete pruned blocks for good. Orderers always need an archive.
                            type: boolean
                        type: object
                      size:
                        description: Size of the volume, such as `10Gi`. It may grow later and never shrinks.
                        nullable: true
                        pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                        type: string
                    type: object
                type: object
              ordering:
                default:
                  bft:
                    leaderHeartbeatCount: 10
                    leaderHeartbeatTimeout: 5s
                    requestAutoRemoveTimeout: 3m
                    requestComplainTimeout: 10s
                    requestForwardTimeout: 2s
                    viewChangeResendInterval: 2s
                    viewChangeTimeout: 10s
                  ca: {}
                  mspId: OrdererMSP
                  node: {}
                  paxos:
                    electionTimeout: 1s
                    heartbeatInterval: 100ms
                    snapshotIntervalBytes: 16777216
                    window: 5
                  raft:
                    electionTicks: 10
                    heartbeatTicks: 1
                    maxInflightBlocks: 5
                    snapshotIntervalBytes: 16777216
                    tickInterval: 100ms
                  replicas: 3
                  stake:
                    maxChange: 100
                  work:
                    blockInterval: 1s
                    confirmations: 6
                    difficulty: 4096
                    retargetInterval: 32
                description: The ordering service.
                properties:
                  bft:
                    default:
                      leaderHeartbeatCount: 10
                      leaderHeartbeatTimeout: 5s
                      requestAutoRemoveTimeout: 3m
                      requestComplainTimeout: 10s
                      requestForwardTimeout: 2s
                      viewChangeResendInterval: 2s
                      viewChangeTimeout: 10s
                    description: Timing of BFT and ProofOfStake; written into each channel's config.
                    properties:
                      decisionsPerLeader:
                        description: |-
                          Blocks after which the next orderer leads. When absent, a leader stays until it fails. Without
                          effect with ProofOfStake, which draws each block's leader.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                      leaderHeartbeatCount:
                        default: 10
                        description: Heartbeats that the leader sends within `leaderHeartbeatTimeout`.
                        format: int64
                        maximum: 1000.0
                        minimum: 2.0
                        type: integer
                      leaderHeartbeatTimeout:
                        default: 5s
                        description: Silence of the leader after which the other orderers replace it.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                      requestAutoRemoveTimeout:
                        default: 3m
                        description: Time after `requestComplainTimeout` at which they drop the transaction.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                      requestComplainTimeout:
                        default: 10s
                        description: |-
                          Time after `requestForwardTimeout` at which they replace the leader, because it holds the
                          transaction back.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                      requestForwardTimeout:
                        default: 2s
                        description: Age at which the other orderers forward a transaction to the leader, which has not ordered it.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                      viewChangeResendInterval:
                        default: 2s
                        description: Time after which an orderer repeats its request for another leader.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                      viewChangeTimeout:
                        default: 10s
                        description: |-
                          Longest time for the change to another leader. After that the next one is tried, with more
                          time.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                    type: object
                  ca:
                    default: {}
                    description: Where the CAs of the organization that runs the orderers come from.
                    properties:
                      external:
                        description: Set where the keys of both CAs stay outside the cluster. It excludes the other fields.
                        nullable: true
                        properties:
                          bundleRef:
                            description: |-
                              ConfigMap with the MSP, in the form of a partner's bundle. A channel that has the MSP takes only
                              new revocations from it.
                            properties:
                              name:
                                description: Name of the ConfigMap.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                            required:
                            - name
                            type: object
                          enrollment:
                            description: The Fabric CA at which nodes and users enroll, and enroll again before a certificate expires.
                            nullable: true
                            properties:
                              identity:
                                description: The CA of signing certificates.
                                properties:
                                  name:
                                    description: The CA's name; the server's default CA when absent.
                                    maxLength: 253
                                    nullable: true
                                    type: string
                                  profile:
                                    description: The signing profile; the default one for signing certificates, and `tls` for TLS.
                                    maxLength: 253
                                    nullable: true
                                    type: string
                                  url:
                                    description: The server, such as `https://ca.org1.example.com:7054`.
                                    maxLength: 300
                                    pattern: ^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$
                                    type: string
                                required:
                                - url
                                type: object
                              secretRef:
                                description: |-
                                  Secret whose values are `ID:SECRET` of registered identities. A key is a holder, such as
                                  `org1-peer-0` or `org1-user-alice`; or `peer` or `orderer` for all other nodes; or `admin` for
                                  the user as whom the operator acts.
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
                              serverRoots:
                                description: The CAs of the servers' own TLS certificates, in PEM; the bundle's CAs when absent.
                                maxLength: 65536
                                nullable: true
                                type: string
                              tls:
                                description: The CA of TLS certificates; the same one when absent.
                                nullable: true
                                properties:
                                  name:
                                    description: The CA's name; the server's default CA when absent.
                                    maxLength: 253
                                    nullable: true
                                    type: string
                                  profile:
                                    description: The signing profile; the default one for signing certificates, and `tls` for TLS.
                                    maxLength: 253
                                    nullable: true
                                    type: string
                                  url:
                                    description: The server, such as `https://ca.org1.example.com:7054`.
                                    maxLength: 300
                                    pattern: ^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$
                                    type: string
                                required:
                                - url
                                type: object
                            required:
                            - identity
                            - secretRef
                            type: object
                        required:
                        - bundleRef
                        type: object
                      identitySecretRef:
                        description: |-
                          Secret with `tls.crt` and `tls.key` of the user's own CA for identities; a managed CA is
                          made once when absent, also beside a TLS CA of the user's.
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
                      issuerRef:
                        description: Who signs the certificates of managed CAs when they are made. They are roots when absent.
                        nullable: true
                        properties:
                          group:
                            description: Its API group; `cert-manager.io` when absent.
                            nullable: true
                            type: string
                          kind:
                            default: Issuer
                            description: |-
                              The kind of an issuer of cert-manager, such as `Issuer` or `ClusterIssuer`; or `Manual`: a
                              person signs the requests that the status names.
                            type: string
                          name:
                            description: Its name; none for `Manual`.
                            maxLength: 253
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        type: object
                      revoked:
                        description: |-
                          Serial numbers of certificates to revoke, in hexadecimal. Removing one here does not undo it. A
                          node or `admin` gets a new key. Any other user loses all certificates, and gets a new one only
                          with `replaces`.
                        items:
                          pattern: ^[0-9a-fA-F]{1,40}$
                          type: string
                        maxItems: 1000
                        type: array
                      rollover:
                        description: Replaces both CAs while the network runs.
                        nullable: true
                        properties:
                          generation:
                            description: |-
                              Raising it begins a rollover; the first CAs are generation 0. For CAs of your own, name their
                              new Secrets in the same change.
                            format: int64
                            maximum: 4294967295.0
                            minimum: 0.0
                            type: integer
                          identitySubject:
                            description: |-
                              The subject of the next identity CA, such as `O=Org1MSP, CN=ca.Org1MSP`; the present CA's
                              when absent. Another subject changes the id by which contracts know each user.
                            maxLength: 1024
                            minLength: 1
                            nullable: true
                            type: string
                          newKeys:
                            description: |-
                              Whether all nodes and users get new keys too, as they must after a leak. The CA server then
                              forgets all secrets. It counts when `generation` is raised; set a short `overlap` with it.
                            type: boolean
                          overlap:
                            default: 24h
                            description: |-
                              The least time that applications get to fetch the new roots, and again to fetch their new
                              certificates.
                            pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                            type: string
                        required:
                        - generation
                        type: object
                      server:
                        description: Runs a server with the REST API of Fabric CA, at which applications register and enroll users.
                        nullable: true
                        properties:
                          affiliations:
                            description: Affiliations that its registry begins with, such as `org1.department1`.
                            items:
                              pattern: ^[A-Za-z0-9_-]+([.][A-Za-z0-9_-]+)*$
                              type: string
                            maxItems: 200
                            type: array
                          allowRemoval:
                            default: false
                            description: Whether registrars may remove identities and affiliations.
                            type: boolean
                          hosts:
                            description: Hosts besides its own by which the server is reached; its TLS certificate names them as well.
                            items:
                              maxLength: 253
                              pattern: ^(([*][.])?[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9])?|[0-9a-fA-F:.]*:[0-9a-fA-F.]*:[0-9a-fA-F:.]*)$
                              type: string
                            maxItems: 20
                            type: array
                          nodeHosts:
                            description: |-
                              Hosts for which peers and orderers that run elsewhere may enroll TLS certificates, such as
                              `*.org1.example`.
                            items:
                              maxLength: 253
                              pattern: ^(([*][.])?[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9])?|[0-9a-fA-F:.]*:[0-9a-fA-F.]*:[0-9a-fA-F:.]*)$
                              type: string
                            maxItems: 20
                            type: array
                          pod:
                            description: Where and how its pod runs. What is absent comes from the group's nodes. For clusters only.
                            nullable: true
                            properties:
                              affinity:
                                description: |-
                                  Which Kubernetes nodes and pods it prefers or avoids, as in a pod's `affinity`. When absent, the
                                  nodes of a group prefer different Kubernetes nodes.
                                nullable: true
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              annotations:
                                additionalProperties:
                                  type: string
                                description: More annotations on the pod.
                                type: object
                              containers:
                                description: Containers that run beside Weft's, as in a pod's `containers`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 10
                                type: array
                              env:
                                description: |-
                                  More variables of Weft's container, as in a container's `env`. This field and the next four pass
                                  only from the network's `node` to orderers and peers.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 100
                                type: array
                              imagePullSecrets:
                                description: 'Secrets of the same namespace, as `name: …`, with which the image is pulled.'
                                items:
                                  description: A Secret of the same namespace with which an image is pulled.
                                  properties:
                                    name:
                                      description: Name of the Secret.
                                      maxLength: 253
                                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                      type: string
                                  required:
                                  - name
                                  type: object
                                maxItems: 10
                                type: array
                              initContainers:
                                description: Containers that run before Weft's, as in a pod's `initContainers`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 10
                                type: array
                              labels:
                                additionalProperties:
                                  type: string
                                description: More labels on the pod. The operator's own cannot be changed.
                                type: object
                              nodeSelector:
                                additionalProperties:
                                  type: string
                                description: Labels of the Kubernetes nodes on which the pod may run.
                                type: object
                              priorityClassName:
                                description: Name of the pod's PriorityClass.
                                maxLength: 253
                                nullable: true
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                              pullPolicy:
                                description: When an image is pulled.
                                enum:
                                - Always
                                - IfNotPresent
                                - Never
                                nullable: true
                                type: string
                              securityContext:
                                description: |-
                                  Fields that replace Weft's in the pod's `securityContext`, such as `runAsUser`. The pod has to keep
                                  meeting the Pod Security Standard `restricted`.
                                nullable: true
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              serviceAccountName:
                                description: |-
                                  Name of the pod's ServiceAccount; `default` when absent. Its token is not mounted. A contract does
                                  not get the nodes'.
                                maxLength: 253
                                nullable: true
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                              tolerations:
                                description: Taints of Kubernetes nodes that the pod tolerates, as in a pod's `tolerations`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 50
                                type: array
                              topologySpreadConstraints:
                                description: |-
                                  How pods are spread over zones or hosts, as in a pod's `topologySpreadConstraints`. Without
                                  a `labelSelector`, one counts the nodes of the same group, or the pods of the same contract.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 10
                                type: array
                              userFromPlatform:
                                description: |-
                                  Whether the pod names no user and group, so that the platform assigns them, as OpenShift does.
                                  Otherwise both are 65532.
                                nullable: true
                                type: boolean
                              volumeMounts:
                                description: Where Weft's container mounts them, as in a container's `volumeMounts`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 20
                                type: array
                              volumes:
                                description: More volumes, as in a pod's `volumes`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 20
                                type: array
                            type: object
                          resources:
                            description: |-
                              CPU and memory of its container; small requests and a limit of 512Mi when absent. For clusters
                              only.
                            nullable: true
                            properties:
                              claims:
                                description: |-
                                  Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                                  This field depends on the DynamicResourceAllocation feature gate.

                                  This field is immutable. It can only be set for containers.
                                items:
                                  description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                                  properties:
                                    name:
                                      description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                                      type: string
                                    request:
                                      description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                                      type: string
                                  required:
                                  - name
                                  type: object
                                type: array
                              limits:
                                additionalProperties:
                                  description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                                  x-kubernetes-int-or-string: true
                                description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                                type: object
                              requests:
                                additionalProperties:
                                  description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                                  x-kubernetes-int-or-string: true
                                description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                                type: object
                            type: object
                        type: object
                      signer:
                        description: |-
                          Generates the keys of managed CAs and the signing keys of nodes and administrators in Vault or in
                          hardware. Keys from before stay in their Secrets until a rollover with `newKeys`. For clusters only.
                        nullable: true
                        properties:
                          image:
                            description: An image of `weft-node` that also has the PKCS#11 library; the nodes' image when absent.
                            maxLength: 512
                            minLength: 1
                            nullable: true
                            type: string
                          pkcs11:
                            description: A hardware security module.
                            nullable: true
                            properties:
                              module:
                                description: The absolute path of the library in the signer's container.
                                maxLength: 512
                                pattern: ^/.+$
                                type: string
                              pinSecretRef:
                                description: 'Secret with the key `pin`: the user''s PIN.'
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
                              token:
                                description: The token's label.
                                maxLength: 32
                                minLength: 1
                                type: string
                            required:
                            - module
                            - pinSecretRef
                            - token
                            type: object
                          pod:
                            description: Where and how its pods run. What is absent comes from the group's nodes.
                            nullable: true
                            properties:
                              affinity:
                                description: |-
                                  Which Kubernetes nodes and pods it prefers or avoids, as in a pod's `affinity`. When absent, the
                                  nodes of a group prefer different Kubernetes nodes.
                                nullable: true
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              annotations:
                                additionalProperties:
                                  type: string
                                description: More annotations on the pod.
                                type: object
                              containers:
                                description: Containers that run beside Weft's, as in a pod's `containers`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 10
                                type: array
                              env:
                                description: |-
                                  More variables of Weft's container, as in a container's `env`. This field and the next four pass
                                  only from the network's `node` to orderers and peers.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 100
                                type: array
                              imagePullSecrets:
                                description: 'Secrets of the same namespace, as `name: …`, with which the image is pulled.'
                                items:
                                  description: A Secret of the same namespace with which an image is pulled.
                                  properties:
                                    name:
                                      description: Name of the Secret.
                                      maxLength: 253
                                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                      type: string
                                  required:
                                  - name
                                  type: object
                                maxItems: 10
                                type: array
                              initContainers:
                                description: Containers that run before Weft's, as in a pod's `initContainers`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 10
                                type: array
                              labels:
                                additionalProperties:
                                  type: string
                                description: More labels on the pod. The operator's own cannot be changed.
                                type: object
                              nodeSelector:
                                additionalProperties:
                                  type: string
                                description: Labels of the Kubernetes nodes on which the pod may run.
                                type: object
                              priorityClassName:
                                description: Name of the pod's PriorityClass.
                                maxLength: 253
                                nullable: true
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                              pullPolicy:
                                description: When an image is pulled.
                                enum:
                                - Always
                                - IfNotPresent
                                - Never
                                nullable: true
                                type: string
                              securityContext:
                                description: |-
                                  Fields that replace Weft's in the pod's `securityContext`, such as `runAsUser`. The pod has to keep
                                  meeting the Pod Security Standard `restricted`.
                                nullable: true
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              serviceAccountName:
                                description: |-
                                  Name of the pod's ServiceAccount; `default` when absent. Its token is not mounted. A contract does
                                  not get the nodes'.
                                maxLength: 253
                                nullable: true
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                              tolerations:
                                description: Taints of Kubernetes nodes that the pod tolerates, as in a pod's `tolerations`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 50
                                type: array
                              topologySpreadConstraints:
                                description: |-
                                  How pods are spread over zones or hosts, as in a pod's `topologySpreadConstraints`. Without
                                  a `labelSelector`, one counts the nodes of the same group, or the pods of the same contract.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 10
                                type: array
                              userFromPlatform:
                                description: |-
                                  Whether the pod names no user and group, so that the platform assigns them, as OpenShift does.
                                  Otherwise both are 65532.
                                nullable: true
                                type: boolean
                              volumeMounts:
                                description: Where Weft's container mounts them, as in a container's `volumeMounts`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 20
                                type: array
                              volumes:
                                description: More volumes, as in a pod's `volumes`.
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                maxItems: 20
                                type: array
                            type: object
                          replicas:
                            description: Number of pods; 2 when absent.
                            format: int32
                            maximum: 9.0
                            minimum: 1.0
                            nullable: true
                            type: integer
                          resources:
                            description: CPU and memory of its container; small requests and a limit of 256Mi when absent.
                            nullable: true
                            properties:
                              claims:
                                description: |-
                                  Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                                  This field depends on the DynamicResourceAllocation feature gate.

                                  This field is immutable. It can only be set for containers.
                                items:
                                  description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                                  properties:
                                    name:
                                      description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                                      type: string
                                    request:
                                      description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                                      type: string
                                  required:
                                  - name
                                  type: object
                                type: array
                              limits:
                                additionalProperties:
                                  description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                                  x-kubernetes-int-or-string: true
                                description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                                type: object
                              requests:
                                additionalProperties:
                                  description: "Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.\n\nThe serialization format is:\n\n``` <quantity>        ::= <signedNumber><suffix>\n\n\t(Note that <suffix> may be empty, from the \"\" case in <decimalSI>.)\n\n<digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= \"+\" | \"-\" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei\n\n\t(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)\n\n<decimalSI>       ::= m | \"\" | k | M | G | T | P | E\n\n\t(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)\n\n<decimalExponent> ::= \"e\" <signedNumber> | \"E\" <signedNumber> ```\n\nNo matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.\n\nWhen a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.\n\nBefore serializing, Quantity will be put in \"canonical form\". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:\n\n- No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.\n\nThe sign will be omitted unless the number is negative.\n\nExamples:\n\n- 1.5 will be serialized as \"1500m\" - 1.5Gi will be serialized as \"1536Mi\"\n\nNote that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.\n\nNon-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)\n\nThis format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation."
                                  x-kubernetes-int-or-string: true
                                description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                                type: object
                            type: object
                          vault:
                            description: The transit engine of Vault.
                            nullable: true
                            properties:
                              address:
                                description: The server, such as `https://vault.example.com:8200`.
                                maxLength: 300
                                pattern: ^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$
                                type: string
                              caSecretRef:
                                description: 'Secret with the key `ca.crt`: the CAs of the server''s certificate. The public CAs when absent.'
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
                              mount:
                                description: The path at which the engine is mounted; `transit` when absent.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                type: string
                              namespace:
                                description: The namespace of Vault Enterprise or OpenBao.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                type: string
                              tokenSecretRef:
                                description: Secret with the key `token`. A new token applies without a restart.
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
                            required:
                            - address
                            - tokenSecretRef
                            type: object
                        type: object
                      tlsSecretRef:
                        description: |-
                          Secret with `tls.crt` and `tls.key` of the user's own CA for TLS; a managed CA is made
                          once when absent, also beside an identity CA of the user's.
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
                    type: object
                  consensus:
                    description: |-
                      How the orderers agree. When absent, a network with a channel keeps its type, and a new one gets
                      BFT with `shared`, and Raft without. Paxos and ProofOfWork are for learning and comparing.
                    enum:
                    - Solo
                    - Raft
                    - BFT
                    - ProofOfStake
                    - Kafka
                    - Paxos
                    - ProofOfWork
                    type: string
                  external:
                    description: Set where another owner runs the orderers, and its bundle is here. For clusters only.
                    nullable: true
                    properties:
                      bundleRef:
                        description: 'ConfigMap with its public bundle: its MSP without keys.'
                        properties:
                          name:
                            description: Name of the ConfigMap.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        required:
                        - name
                        type: object
                      endpoints:
                        description: '`host:port` of its orderers, as they announce it.'
                        items:
                          pattern: ^([A-Za-z0-9._-]+|\[[0-9a-fA-F:.]+\]):([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$
                          type: string
                        maxItems: 25
                        minItems: 1
                        type: array
                      handOver:
                        description: 'Gives it the ordering of all channels, for good: it replaces the orderers here with its own.'
                        type: boolean
                      mspId:
                        description: Its MSP id.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                        type: string
                    required:
                    - bundleRef
                    - endpoints
                    - mspId
                    type: object
                  kafka:
                    description: The brokers, for Kafka; written into each channel's config, except for the Secrets.
                    nullable: true
                    properties:
                      brokers:
                        description: |-
                          `host:port` of the brokers that orderers ask first. A change is ordered like a transaction, so
                          one of the present brokers has to run until it is in every channel's config.
                        items:
                          maxLength: 261
                          pattern: ^([A-Za-z0-9._-]+|\[[0-9a-fA-F:.]+\]):([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$
                          type: string
                        maxItems: 25
                        minItems: 1
                        type: array
                      plaintext:
                        description: |-
                          Whether brokers beyond loopback are reached without TLS. Anybody on the way to them can then
                          read the transactions, and decide the blocks.
                        type: boolean
                      replicationFactor:
                        default: 3
                        description: Number of brokers that keep each topic.
                        format: int64
                        maximum: 25.0
                        minimum: 1.0
                        type: integer
                        x-kubernetes-validations:
                        - message: the replication factor of a network cannot change
                          rule: self == oldSelf
                      sasl:
                        description: Orderers authenticate by name and password; not at all when absent.
                        nullable: true
                        properties:
                          mechanism:
                            description: How the password is proved.
                            enum:
                            - PLAIN
                            - SCRAM-SHA-256
                            - SCRAM-SHA-512
                            type: string
                          secretRef:
                            description: Secret with `username` and `password`.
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
                        required:
                        - mechanism
                        - secretRef
                        type: object
                      tls:
                        description: Brokers are reached by TLS. Brokers beyond loopback need this or `plaintext`.
                        nullable: true
                        properties:
                          caSecretRef:
                            description: 'Secret with `ca.crt`: the CAs of the brokers'' certificates.'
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
                          certificateSecretRef:
                            description: Secret with `tls.crt` and `tls.key`, for brokers that ask for a client's certificate.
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
                        required:
                        - caSecretRef
                        type: object
                      topic:
                        description: |-
                          Prefix of the topics: each channel has the topic `TOPIC.CHANNEL`, of one partition. Networks
                          that share brokers need different prefixes.
                        maxLength: 100
                        minLength: 1
                        pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                        type: string
                        x-kubernetes-validations:
                        - message: the topics of a network cannot change
                          rule: self == oldSelf
                    required:
                    - brokers
                    - topic
                    type: object
                    x-kubernetes-validations:
                    - message: 'PLAIN sends the password as it is: set tls, or use SCRAM'
                      rule: '!has(self.sasl) || self.sasl.mechanism != ''PLAIN'' || has(self.tls)'
                    - message: set either tls or plaintext
                      rule: '!(has(self.tls) && has(self.plaintext) && self.plaintext)'
                  mspId:
                    default: OrdererMSP
                    description: MSP id of the organization that runs the orderers.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                    type: string
                  node:
                    default: {}
                    description: How the orderers run; what is absent comes from the network's `node`.
                    properties:
                      address:
                        description: |-
                          The `host:port` at which other owners reach each node, such as `{name}.example.com:443` or
                          `203.0.113.7:3005{index}`. `{name}` is the node's name, and `{index}` its number in the group,
                          from 0. Channel configs and discovery announce it, and the node's TLS certificate names it. When
                          absent, a node announces its Service, or `localhost` under `weft up`.
                        maxLength: 260
                        nullable: true
                        pattern: ^(([a-z0-9.-]|[{]name[}]|[{]index[}])+|\[([0-9a-f:.]|[{]index[}])+\]):([0-9]|[{]index[}])+$
                        type: string
                      addressByIndex:
                        description: The addresses of the group's nodes one by one, from node 0. Further nodes take `address`.
                        items:
                          maxLength: 260
                          pattern: ^(([a-z0-9.-]|[{]name[}]|[{]index[}])+|\[([0-9a-f:.]|[{]index[}])+\]):([0-9]|[{]index[}])+$
                          type: string
                        maxItems: 50
                        type: array
                      config:
                        additionalProperties:
                          type: string
                        description: |-
                          Settings of the node that differ from the defaults, by dotted path, such as
                          `limits.maxConcurrentStreams: "200"`. The node's reference lists every path.
                        type: object
                      hosts:
                        description: |-
                          Hosts besides its own by which the node is reached; its TLS certificate names
                          them as well.
                        items:
                          maxLength: 253
                          pattern: ^(([*][.])?[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9])?|[0-9a-fA-F:.]*:[0-9a-fA-F.]*:[0-9a-fA-F:.]*)$
                          type: string
                        maxItems: 20
                        type: array
                      image:
                        description: Container image of the node; the operator's own version when absent.
                        nullable: true
                        pattern: ^[a-zA-Z0-9][a-zA-Z0-9._:/@-]*$
                        type: string
                      logLevel:
                        description: Log filter, such as `info` or `info:weft_peer.gateway=debug`.
                        nullable: true
                        pattern: ^(([A-Za-z0-9_-]+((::|[.])[A-Za-z0-9_-]+)*(,[A-Za-z0-9_-]+((::|[.])[A-Za-z0-9_-]+)*)*=)?(off|error|fatal|panic|dpanic|warn|warning|info|debug|trace|OFF|ERROR|FATAL|PANIC|DPANIC|WARN|WARNING|INFO|DEBUG|TRACE)([:,]|$))+$
                        type: string
                      pod:
                        description: Where the node's pod runs, and what it may use. Contracts take the network's as well.
                        nullable: true
                        properties:
                          affinity:
                            description: |-
                              Which Kubernetes nodes and pods it prefers or avoids, as in a pod's `affinity`. When absent, the
                              nodes of a group prefer different Kubernetes nodes.
                            nullable: true
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          annotations:
                            additionalProperties:
                              type: string
                            description: More annotations on the pod.
                            type: object
                          containers:
                            description: Containers that run beside Weft's, as in a pod's `containers`.
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxItems: 10
                            type: array
                          env:
                            description: |-
                              More variables of Weft's container, as in a container's `env`. This field and the next four pass
                              only from the network's `node` to orderers and peers.
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxItems: 100
                            type: array
                          imagePullSecrets:
                            description: 'Secrets of the same namespace, as `name: …`, with which the image is pulled.'
                            items:
                              description: A Secret of the same namespace with which an image is pulled.
                              properties:
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 10
                            type: array
                          initContainers:
                            description: Containers that run before Weft's, as in a pod's `initContainers`.
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxItems: 10
                            type: array
                          labels:
                            additionalProperties:
                              type: string
                            description: More labels on the pod. The operator's own cannot be changed.
                            type: object
                          nodeSelector:
                            additionalProperties:
                              type: string
                            description: Labels of the Kubernetes nodes on which the pod may run.
                            type: object
                          priorityClassName:
                            description: Name of the pod's PriorityClass.
                            maxLength: 253
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          pullPolicy:
                            description: When an image is pulled.
                            enum:
                            - Always
                            - IfNotPresent
                            - Never
                            nullable: true
                            type: string
                          securityContext:
                            description: |-
                              Fields that replace Weft's in the pod's `securityContext`, such as `runAsUser`. The pod has to keep
                              meeting the Pod Security Standard `restricted`.
                            nullable: true
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          serviceAccountName:
                            description: |-
                              Name of the pod's ServiceAccount; `default` when absent. Its token is not mounted. A contract does
                              not get the nodes'.
                            maxLength: 253
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          tolerations:
                            description: Taints of Kubernetes nodes that the pod tolerates, as in a pod's `tolerations`.
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxItems: 50
                            type: array
                          topologySpreadConstraints:
                            description: |-
                              How pods are spread over zones or hosts, as in a pod's `topologySpreadConstraints`. Without
                              a `labelSelector`, one counts the nodes of the same group, or the pods of the same contract.
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxItems: 10
                            type: array
                          userFromPlatform:
                            description: |-
                              Whether the pod names no user and group, so that the platform assigns them, as OpenShift does.
                              Otherwise both are 65532.
                            nullable: true
                            type: boolean
                          volumeMounts:
                            description: Where Weft's container mounts them, as in a container's `volumeMounts`.
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxItems: 20
                            type: array
                          volumes:
                            description: More volumes, as in a pod's `volumes`.
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            maxItems: 20
                            type: array
                        type: object
                      resources:
                        description: CPU and memory requests and limits of the container.
                        nullable: true
                        properties:
                          claims:
                            description: |-
                              Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                              This field depends on the DynamicResourceAllocation feature gate.

                              This field is immutable. It can only be set for containers.
                            items:
                              description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                              properties:
                                name:
                                  description: Name must match the name of one entry in pod.spec.resourceClaims of the Pod where this field is used. It makes that resource available inside a container.
                                  type: string
                                request:
                                  description: Request is the name chosen for a request in the referenced claim. If empty, everything from the claim is made available, otherwise only the result of this request.
                                  type: string
                              required:
                              - name
                              type: object
                            type: array
                          limits:
                            additionalProperties:
                              description: An amount such as `2`, `500m` or `512Mi`.
                              pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-int-or-string: true
                            description: 'Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                            type: object
                          requests:
                            additionalProperties:
                              description: An amount such as `2`, `500m` or `512Mi`.
                              pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                              x-kubernetes-int-or-string: true
                            description: 'Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/'
                            type: object
                        type: object
                      service:
                        description: 'How clients reach the nodes of the group: by default from within the cluster.'
                        nullable: true
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            description: |-
                              Annotations on it, by which a cloud's load balancer or a DNS controller is configured.
                              `{name}` in a value is the name of the group or node, such as `org1-peer` or `org1-peer-0`.
                            type: object
                          gateway:
                            description: A Gateway through which callers from outside reach all nodes at one address, each by name.
                            nullable: true
                            properties:
                              domain:
                                description: |-
                                  Domain below which the nodes have their names: with `example.com`, `org1-peer-0.example.com`
                                  leads to that peer, and `org1-peer.example.com` to any. The nodes' TLS certificates have them.
                                maxLength: 190
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                              name:
                                description: Name of the Gateway.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                              namespace:
                                description: Its namespace; the network's when absent. Its listener has to allow routes from the network's.
                                maxLength: 63
                                minLength: 1
                                nullable: true
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                              sectionName:
                                description: Name of the listener; every one that fits when absent.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                                type: string
                            required:
                            - domain
                            - name
                            type: object
                          loadBalancerClass:
                            description: |-
                              Which of the cluster's load balancers serves it; the default one when absent. For `LoadBalancer`.
                              To change it, delete the Services: Kubernetes fixes the class of a Service.
                            maxLength: 317
                            minLength: 1
                            nullable: true
                            type: string
                          loadBalancerSourceRanges:
                            description: |-
                              The callers that the load balancer lets through, as CIDR ranges such as `203.0.113.0/24`; all when
                              absent. For `LoadBalancer`.
                            items:
                              type: string
                            type: array
                          perNode:
                            description: |-
                              Whether each node also has such a Service for itself, by which callers from outside dial the
                              nodes one by one. For `NodePort` and `LoadBalancer`. The port of a node's `address` becomes its
                              node port, or a port of its load balancer.
                            type: boolean
                          type:
                            default: ClusterIP
                            description: |-
                              How it is reached: within the cluster, or from outside as well. The address of a load balancer
                              is added to the nodes' TLS certificates; other names and addresses are those of `hosts`.
                            enum:
                            - ClusterIP
                            - NodePort
                            - LoadBalancer
                            type: string
                        type: object
                      storage:
                        description: The node's volume.
                        nullable: true
                        properties:
                          archive:
                            description: Where pruned blocks are. A node that has pruned into it needs it from then on.
                            nullable: true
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
                                  Secret with `keys`: one key of 32 or more hexadecimal digits in each line. The first encrypts new
                                  segments; any opens one. No encryption when absent.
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
                                description: A volume that the nodes share.
                                nullable: true
                                properties:
                                  claimName:
                                    description: |-
                                      Name of its claim, which ends in `archive` so that it is no node's own. With `weft up`, the
                                      directory `archives/NAME` in the organization's directory.
                                    maxLength: 253
                                    pattern: ^([a-z0-9][-a-z0-9]*)?archive$
                                    type: string
                                required:
                                - claimName
                                type: object
                            type: object
                          className:
                            description: |-
                              Name of the StorageClass; the cluster's default when absent. After a change the nodes get empty
                              volumes of the new class, one at a time, and fetch their ledgers from the others.
                            maxLength: 253
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          formerArchive:
                            description: |-
                              An archive that the nodes may leave although they have pruned into it, such as
                              `volume:old-archive`, `s3:BUCKET/PREFIX`, `azure:ACCOUNT/CONTAINER/PREFIX` or `gcs:BUCKET/PREFIX`.
                              Without this, such a change of `archive` is refused. Commas separate several archives.
                            maxLength: 1000
                            nullable: true
                            type: string
                          keep:
                            description: The blocks that stay on the node; all when absent or empty.
                            nullable: true
                            properties:
                              age:
                                description: Age of the oldest block, such as `2160h` (90 days).
                                nullable: true
                                pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                                type: string
                              blocks:
                                description: Number of blocks.
                                format: int64
                                maximum: 4294967295.0
                                minimum: 1.0
                                nullable: true
                                type: integer
                              size:
                                description: Size of the blocks before compression, such as `5Gi`.
                                nullable: true
                                pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                                type: string
                              withoutArchive:
                                description: Whether peers delete pruned blocks for good. Orderers always need an archive.
                                type: boolean
                            type: object
                          size:
                            description: Size of the volume, such as `10Gi`. It may grow later and never shrinks.
                            nullable: true
                            pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                            type: string
                        type: object
                    type: object
                  paxos:
                    default:
                      electionTimeout: 1s
                      heartbeatInterval: 100ms
                      snapshotIntervalBytes: 16777216
                      window: 5
                    description: Timing of Paxos; written into each channel's config.
                    properties:
                      electionTimeout:
                        default: 1s
                        description: |-
                          Time without a heartbeat after which an orderer begins a higher ballot. Longer than
                          `heartbeatInterval`.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                      heartbeatInterval:
                        default: 100ms
                        description: Time between a leader's heartbeats.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                      snapshotIntervalBytes:
                        default: 16777216
                        description: Bytes of log after which it is cut.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                      window:
                        default: 5
                        description: 'Blocks that a leader proposes before the first of them is chosen: Lamport''s α.'
                        format: int64
                        maximum: 256.0
                        minimum: 1.0
                        type: integer
                        x-kubernetes-validations:
                        - message: the window of Paxos cannot change
                          rule: self == oldSelf
                    type: object
                  raft:
                    default:
                      electionTicks: 10
                      heartbeatTicks: 1
                      maxInflightBlocks: 5
                      snapshotIntervalBytes: 16777216
                      tickInterval: 100ms
                    description: Timing of Raft; written into each channel's config.
                    properties:
                      electionTicks:
                        default: 10
                        description: Ticks without a heartbeat after which a follower asks for an election.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 2.0
                        type: integer
                      heartbeatTicks:
                        default: 1
                        description: Ticks between a leader's heartbeats. An idle leader waits 0.6 election timeouts.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                      maxInflightBlocks:
                        default: 5
                        description: Blocks that a leader proposes before the first of them is committed.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                      snapshotIntervalBytes:
                        default: 16777216
                        description: Bytes of log after which a snapshot is taken and the log is cut.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                      tickInterval:
                        default: 100ms
                        description: Length of a tick, such as `100ms`.
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: electionTicks must be larger than heartbeatTicks
                      rule: self.electionTicks > self.heartbeatTicks
                  replicas:
                    default: 3
                    description: |-
                      Number of orderers. With Raft and Paxos, three survive the loss of one, five of two. With BFT,
                      four survive one that is Byzantine, seven two. With Kafka and ProofOfWork, one has to run.
                    format: int64
                    maximum: 25.0
                    minimum: 0.0
                    type: integer
                  shared:
                    description: |-
                      Whether other owners run consenters of the same channels. `replicas` then counts this owner's
                      alone, and may be lower than the consensus type needs, or 0. An owner whose channels `external`
                      alone has ordered may choose `consensus` and `mspId` when it sets this.
                    type: boolean
                  stake:
                    default:
                      maxChange: 100
                    description: The orderers' stakes, for ProofOfStake; written into each channel's config.
                    properties:
                      maxChange:
                        default: 100
                        description: |-
                          The most by which one config update changes a stake. A larger change takes several updates.
                          That includes the stake of an orderer that joins or leaves.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                      orderers:
                        description: |-
                          The stake of each orderer, that of the first one first. Orderers beyond the list have 100.
                          Each has to have less than a third of the sum, so that ordering continues without it. With
                          `shared`, the list has this owner's orderers alone, and the sum is not checked.
                        items:
                          format: int64
                          maximum: 4294967295.0
                          minimum: 1.0
                          type: integer
                        maxItems: 25
                        type: array
                    type: object
                  work:
                    default:
                      blockInterval: 1s
                      confirmations: 6
                      difficulty: 4096
                      retargetInterval: 32
                    description: |-
                      The rules of mining, for ProofOfWork; written into each channel's config. A transaction takes
                      about `confirmations` + 1 times `blockInterval`.
                    properties:
                      blockInterval:
                        default: 1s
                        description: The mean time between mined blocks, at which retargeting aims.
                        maxLength: 32
                        pattern: ^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$
                        type: string
                      confirmations:
                        default: 6
                        description: How deep a mined block lies before it goes to the ledger.
                        format: int64
                        maximum: 100.0
                        minimum: 1.0
                        type: integer
                      difficulty:
                        default: 4096
                        description: |-
                          Expected number of hashes for a block, until the first change of the difficulty. An orderer
                          computes at most `mining.hashRate` of its settings a second.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                      retargetInterval:
                        default: 32
                        description: Mined blocks between changes of the difficulty.
                        format: int64
                        maximum: 100000.0
                        minimum: 2.0
                        type: integer
                    type: object
                    x-kubernetes-validations:
                    - message: the rules of mining cannot change
                      rule: self == oldSelf
                type: object
                x-kubernetes-validations:
                - message: 'Solo runs with exactly one orderer: set replicas to 1 or consensus to Raft'
                  rule: '!has(self.consensus) || self.consensus != ''Solo'' || self.replicas <= 1'
                - message: 'BFT needs four orderers or more, of which one may fail or lie: set replicas to 4'
                  rule: '!has(self.consensus) || self.consensus != ''BFT'' || self.replicas >= 4 || self.replicas == 0 || (has(self.shared) && self.shared)'
                - message: 'ProofOfStake needs four orderers or more, of which one may fail or lie: set replicas to 4'
                  rule: '!has(self.consensus) || self.consensus != ''ProofOfStake'' || self.replicas >= 4 || self.replicas == 0 || (has(self.shared) && self.shared)'
                - message: kafka must be set if consensus is Kafka, and only then
                  rule: (has(self.consensus) && self.consensus == 'Kafka') == has(self.kafka)
                - message: replicas must be at least 1, unless external or shared is set
                  rule: self.replicas > 0 || has(self.external) || (has(self.shared) && self.shared)
                - message: 'an external ordering service runs its own orderers: set replicas to 0, or set shared'
                  rule: '!has(self.external) || self.replicas == 0 || (has(self.external.handOver) && self.external.handOver) || (has(self.shared) && self.shared)'
                - message: 'only Raft, BFT and ProofOfStake can have consenters of several owners: leave out shared, or set replicas to 0'
                  rule: '!(has(self.shared) && self.shared) || self.replicas == 0 || !has(self.consensus) || self.consensus in [''Raft'', ''BFT'', ''ProofOfStake'']'
                - message: 'a hand-over leaves no consenter here: leave out shared or external.handOver'
                  rule: '!(has(self.shared) && self.shared) || !has(self.external) || !(has(self.external.handOver) && self.external.handOver)'
                - message: 'each owner''s orderers need an MSP id of their own: set mspId to another than external.mspId'
                  rule: '!(has(self.shared) && self.shared) || !has(self.external) || self.external.mspId != self.mspId'
                - fieldPath: .consensus
                  message: the consensus type can change only between BFT and ProofOfStake
                  rule: '!has(self.consensus) || !has(oldSelf.consensus) || self.consensus == oldSelf.consensus || [self.consensus, oldSelf.consensus].all(one, one in [''BFT'', ''ProofOfStake'']) || (has(oldSelf.external) && oldSelf.replicas == 0 && !(has(oldSelf.shared) && oldSelf.shared))'
                - fieldPath: .mspId
                  message: an MSP id cannot change
                  rule: self.mspId == oldSelf.mspId || (has(oldSelf.external) && oldSelf.replicas == 0 && !(has(oldSelf.shared) && oldSelf.shared))
              paused:
                description: Whether the operator leaves the whole network alone, as with the annotation `weft.dev/paused`.
                type: boolean
              restoreFrom:
                description: A backup from which the network gets the CAs, objects and ledgers that it lacks, once.
                nullable: true
                properties:
                  acceptLossAt:
                    description: |-
                      MSP ids of other members without whose answer the restore goes on. Transactions that only their
                      nodes have are lost. A change of this list does not ask for another restore.
                    items:
                      maxLength: 253
                      pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                      type: string
                    maxItems: 200
                    type: array
                    x-kubernetes-list-type: set
                  backup:
                    description: The `status.id` of the backup; the newest of a network of this name when absent.
                    maxLength: 100
                    nullable: true
                    pattern: ^[a-z][-a-z0-9]*_[0-9]{8}T[0-9]{6}Z_[0-9a-f]{4}$
                    type: string
                  destination:
                    description: Where the backup is.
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
                  ifFound:
                    description: |-
                      Restores only a network that has no volumes, and only if the destination has a backup of its name.
                      Otherwise the network starts or goes on as it is, so one manifest serves for both cases.
                    type: boolean
                  increments:
                    description: |-
                      The most increments that are applied after the backup; 0 restores it as it was taken. All when
                      absent. Only a schedule's backups have increments.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  replace:
                    description: |-
                      Restores no objects, and deletes these volumes to fill new ones: peers or CA servers by name,
                      such as `org1-peer-1`, and `ordering` for all orderers together. A console, such as
                      `org1-console`, keeps its data and adds the backup's records.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 100
                    type: array
                    x-kubernetes-list-type: set
                  requestedAt:
                    description: |-
                      Any text, such as the time. A restore is made once; another text, another backup or other names
                      in `replace` ask for another.
                    maxLength: 100
                    nullable: true
                    type: string
                required:
                - destination
                type: object
                x-kubernetes-validations:
                - message: 'ifFound takes the newest backup for a new network: leave out backup and replace'
                  rule: '!has(self.ifFound) || !self.ifFound || !has(self.backup) && !has(self.replace)'
              standardTls:
                default: false
                description: |-
                  Gives a GM network TLS certificates of P-256 and the usual cipher suites, for clients that do
                  not know RFC 8998. Identities stay SM2.
                type: boolean
                x-kubernetes-validations:
                - message: the TLS of a network cannot change
                  rule: self == oldSelf
            type: object
            x-kubernetes-validations:
            - message: libraryCryptography excludes GM and ProofOfStake, which only Weft's own code implements
              rule: '!has(self.libraryCryptography) || !self.libraryCryptography || ((!has(self.crypto) || self.crypto != ''GM'') && (!has(self.ordering) || !has(self.ordering.consensus) || self.ordering.consensus != ''ProofOfStake''))'
          status:
            default:
              observedGeneration: -1
            description: The last observed state of a network.
            nullable: true
            properties:
              caExpiries:
                additionalProperties:
                  type: string
                default: {}
                description: When each root and intermediate CA of the MSP expires, RFC 3339, by its subject.
                type: object
              caFingerprint:
                description: 'Hash of the ordering service''s identity CA, hexadecimal: fixed until a roll-over.'
                nullable: true
                type: string
              caGeneration:
                description: 'The generation of the CAs: that of the last roll-over, once it has begun.'
                format: int64
                maximum: 4294967295.0
                minimum: 0.0
                nullable: true
                type: integer
              channels:
                description: Number of channels that name this network.
                format: int64
                maximum: 4294967295.0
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
              consensus:
                description: The consensus type, once the network has a channel. A spec that names none keeps this one.
                maxLength: 63
                nullable: true
                type: string
              endpoints:
                additionalProperties:
                  type: string
                default: {}
                description: '`host:port` of each orderer, by name.'
                type: object
              leader:
                description: Node that leads the ordering service; absent with Kafka and ProofOfWork, where none does.
                nullable: true
                type: string
              message:
                description: A summary in one sentence.
                nullable: true
                type: string
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              orderers:
                description: Orderers ready and wanted, as `3/3`.
                nullable: true
                type: string
              organizations:
                description: Number of organizations that name this network.
                format: int64
                maximum: 4294967295.0
                minimum: 0.0
                nullable: true
                type: integer
              replicas:
                description: Number of pods, for `kubectl scale`.
                format: int64
                maximum: 4294967295.0
                minimum: 0.0
                nullable: true
                type: integer
              selector:
                description: Labels of these pods, as a selector.
                nullable: true
                type: string
              soonestExpiry:
                description: When the first certificate of the ordering service expires, RFC 3339.
                nullable: true
                type: string
              term:
                description: Term of Raft, or view of BFT.
                format: int64
                minimum: 0.0
                nullable: true
                type: integer
              tlsCaFingerprint:
                description: 'Hash of the ordering service''s TLS CA, hexadecimal: fixed until a roll-over.'
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: LedgerNetwork
        type: object
        x-kubernetes-validations:
        - message: the name must start with a letter and have at most 40 of a-z, 0-9 and inner dashes
          rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 40
        - message: the consensus type can change only between BFT and ProofOfStake, and status.consensus has the present one
          rule: has(oldSelf.spec.ordering.consensus) || !has(self.spec.ordering.consensus) || !has(oldSelf.status) || !has(oldSelf.status.consensus) || self.spec.ordering.consensus == oldSelf.status.consensus || [self.spec.ordering.consensus, oldSelf.status.consensus].all(one, one in ['BFT', 'ProofOfStake'])
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.ordering.replicas
        statusReplicasPath: .status.replicas
      status: {}

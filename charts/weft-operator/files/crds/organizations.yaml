apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: organizations.weft.dev
spec:
  group: weft.dev
  names:
    categories:
    - weft
    kind: Organization
    plural: organizations
    shortNames:
    - org
    singular: organization
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.mspId
      name: MSP
      type: string
    - jsonPath: .spec.networkRef
      name: Network
      type: string
    - description: Peers ready / wanted
      jsonPath: .status.peers
      name: Peers
      type: string
    - jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - jsonPath: .status.message
      name: Status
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
        description: 'A member of a network: its CAs, peers and users.'
        properties:
          spec:
            description: 'A member of a network: its CAs, peers and users.'
            properties:
              ca:
                default: {}
                description: Where the organization's CAs come from.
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
              certificates:
                description: Lifetimes of certificates; the network's when absent.
                nullable: true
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
              console:
                description: |-
                  Runs a console in the cluster: web pages, an HTTP API and a SQL index of the organization's
                  channels. `weft up` ignores it: run `weft console` there.
                nullable: true
                properties:
                  channels:
                    description: Ids of the channels that it follows; all that the organization's peers have when absent.
                    items:
                      maxLength: 249
                      pattern: ^[a-z][a-z0-9.-]*$
                      type: string
                    maxItems: 1000
                    type: array
                  collections:
                    description: Collections whose private values it stores in its index; none when absent.
                    items:
                      maxLength: 512
                      pattern: ^[A-Za-z0-9_-]+/[A-Za-z0-9._-]+$
                      type: string
                    maxItems: 200
                    type: array
                  database:
                    description: A PostgreSQL database for the index and the audit log; SQLite on a volume when absent.
                    nullable: true
                    properties:
                      caSecretRef:
                        description: Secret with `ca.crt`, the CAs of the server's certificate; the public ones when absent.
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
                      secretRef:
                        description: Secret with `url`, such as `postgres://USER:PASSWORD@HOST/DATABASE`.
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
                      tlsSecretRef:
                        description: Secret with `tls.crt` and `tls.key`, for a server that asks for a client certificate.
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
                    - secretRef
                    type: object
                  hosts:
                    description: Names by which it is reached besides the host of `url`, its Service's names and `localhost`.
                    items:
                      maxLength: 253
                      pattern: ^[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9])?$
                      type: string
                    maxItems: 20
                    type: array
                  image:
                    description: Container image with the program `weft`; the operator's own when absent.
                    nullable: true
                    pattern: ^[a-zA-Z0-9][a-zA-Z0-9._:/@-]*$
                    type: string
                  limits:
                    description: Limits of requests.
                    nullable: true
                    properties:
                      bodyBytes:
                        default: 1048576
                        description: Largest request body, bytes.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                      idleSeconds:
                        description: |-
                          Seconds after which it closes an idle connection; 620 when absent. It must be above the idle
                          time of a load balancer.
                        format: int64
                        maximum: 86400.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                      requestsPerSecond:
                        default: 50
                        description: Requests a second of one person or token. A burst may have four times as many.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                      streams:
                        default: 256
                        description: Event streams and exports that are open at once. One person or token gets a share of them.
                        format: int64
                        maximum: 4294967295.0
                        minimum: 1.0
                        type: integer
                    type: object
                  oidc:
                    description: Login of people by OpenID Connect.
                    nullable: true
                    properties:
                      caSecretRef:
                        description: Secret with `ca.crt`, the CAs of the provider's certificate; the public ones when absent.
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
                      clientId:
                        description: The client's id.
                        maxLength: 253
                        minLength: 1
                        type: string
                      clientSecretRef:
                        description: Secret with `clientSecret`; a public client has none.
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
                      groupsClaim:
                        description: |-
                          The claim that lists a person's groups, or a path such as `realm_access.roles`; `groups` when
                          absent.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      issuer:
                        description: The provider's issuer URL.
                        maxLength: 2048
                        pattern: ^https?://[^/?#@ ]+(/[^?# ]*)?$
                        type: string
                      nameClaim:
                        description: The claim that names a person; `email` when absent.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      scopes:
                        description: 'Scopes besides `openid`. When absent: `email`, `profile`, and `groups` if the provider lists it.'
                        items:
                          maxLength: 253
                          minLength: 1
                          type: string
                        maxItems: 20
                        nullable: true
                        type: array
                      trustUnverifiedEmail:
                        description: |-
                          Accepts an address that the provider does not mark as verified. Set it only if nobody can
                          choose their own address there.
                        nullable: true
                        type: boolean
                    required:
                    - clientId
                    - issuer
                    type: object
                  origins:
                    description: Origins whose pages may call the API with a token, such as `https://app.example`.
                    items:
                      maxLength: 300
                      pattern: ^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$
                      type: string
                    maxItems: 20
                    type: array
                  pod:
                    description: Where and how its pods run. What is absent comes from the organization's peers.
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
                  replaceOtherLedger:
                    description: |-
                      Deletes a channel's index if the peers have another ledger, and indexes theirs. The audit log
                      stays.
                    nullable: true
                    type: boolean
                  replicas:
                    description: Its pods; 1 when absent. Several need a `database`.
                    format: int32
                    maximum: 5.0
                    minimum: 1.0
                    nullable: true
                    type: integer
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
                  roles:
                    description: Who may see and do what. A person or token without a role sees nothing.
                    items:
                      description: What some people and API tokens may see and do. The roles of one person add up.
                      properties:
                        allow:
                          description: What it may do besides reading.
                          items:
                            description: What a role may do besides reading.
                            enum:
                            - Query
                            - Submit
                            - Webhooks
                            - Audit
                            type: string
                          maxItems: 10
                          type: array
                        channels:
                          description: Ids of the channels that it may read; `*` stands for all.
                          items:
                            maxLength: 249
                            pattern: ^([*]|[a-z][a-z0-9.-]*)$
                            type: string
                          maxItems: 1000
                          type: array
                        collections:
                          description: Collections whose indexed private values it may read, each as `CHAINCODE/COLLECTION`.
                          items:
                            maxLength: 512
                            pattern: ^[A-Za-z0-9_-]+/[A-Za-z0-9._-]+$
                            type: string
                          maxItems: 200
                          type: array
                        contracts:
                          description: |-
                            Limits `Query` and `Submit` to these, each as `CHAINCODE` or `CHAINCODE/FUNCTION`; all when
                            absent.
                          items:
                            maxLength: 512
                            pattern: ^[A-Za-z0-9_-]+(/.+)?$
                            type: string
                          maxItems: 200
                          nullable: true
                          type: array
                        groups:
                          description: Groups whose members have it, by the groups claim of their login.
                          items:
                            maxLength: 512
                            minLength: 1
                            type: string
                          maxItems: 200
                          type: array
                        identity:
                          description: |-
                            The ledger identity that signs its calls, which `Query` and `Submit` need. In a manifest, a
                            user of the organization.
                          maxLength: 40
                          nullable: true
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        name:
                          description: Its name, for messages.
                          maxLength: 63
                          minLength: 1
                          type: string
                        people:
                          description: People who have it, by the name claim of their OpenID Connect login.
                          items:
                            maxLength: 320
                            minLength: 1
                            type: string
                          maxItems: 1000
                          type: array
                        tokens:
                          description: Names of the API tokens that have it.
                          items:
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          maxItems: 100
                          type: array
                      required:
                      - channels
                      - name
                      type: object
                    maxItems: 100
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  storage:
                    description: The volume with the index and the audit log. A console with a `database` has none.
                    nullable: true
                    properties:
                      className:
                        description: Name of the StorageClass; the peers' when absent. An existing volume keeps its class.
                        maxLength: 253
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        type: string
                      size:
                        description: Size of the volume; `10Gi` when absent. It may grow later and never shrinks.
                        nullable: true
                        pattern: ^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$
                        type: string
                    type: object
                  tlsSecretRef:
                    description: Secret with `tls.crt` and `tls.key`, with which it serves HTTPS; plain HTTP when absent.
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
                  tokens:
                    description: API tokens.
                    items:
                      description: An API token.
                      properties:
                        name:
                          description: Its name in roles and in the audit log.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        secretRef:
                          description: 'Secret with `token`: at least 32 random characters.'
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
                      - name
                      - secretRef
                      type: object
                    maxItems: 100
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  url:
                    description: The address at which people open it, such as `https://ledger.example`. `oidc` needs it.
                    maxLength: 300
                    nullable: true
                    pattern: ^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$
                    type: string
                  user:
                    description: |-
                      The organization's user that reads the ledger. When absent it is `console`, a client that the
                      operator adds.
                    maxLength: 40
                    nullable: true
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  webhooks:
                    description: Where webhooks may go; nowhere when absent.
                    nullable: true
                    properties:
                      allow:
                        description: A webhook's URL must be one of these, or lie below one.
                        items:
                          maxLength: 2048
                          pattern: ^https?://[^/?#@ ]+(/[^?# ]*)?$
                          type: string
                        maxItems: 100
                        type: array
                      caSecretRef:
                        description: Secret with `ca.crt`, the CAs of the receivers' certificates; the public ones when absent.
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
                type: object
                x-kubernetes-validations:
                - message: 'a console needs a login: set oidc or tokens'
                  rule: has(self.oidc) || (has(self.tokens) && size(self.tokens) > 0)
                - message: 'several replicas need a PostgreSQL database: set database'
                  rule: '!has(self.replicas) || self.replicas == 1 || has(self.database)'
              deletionPolicy:
                default: Retain
                description: What happens to volumes and CA keys when this object is deleted.
                enum:
                - Retain
                - Delete
                type: string
              external:
                description: |-
                  Set for an organization that runs elsewhere. `{}` is enough for a member of the channels: their
                  configs have its MSP and its anchor peers.
                nullable: true
                properties:
                  anchorPeers:
                    description: Addresses `host:port` of its anchor peers. Needs `bundleRef`.
                    items:
                      pattern: ^([A-Za-z0-9._-]+|\[[0-9a-fA-F:.]+\]):([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$
                      type: string
                    maxItems: 50
                    type: array
                  bundleRef:
                    description: |-
                      ConfigMap with the organization's public bundle: its MSP without keys. With it, a Channel can
                      add the organization without an invitation. For clusters only.
                    nullable: true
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
                type: object
                x-kubernetes-validations:
                - message: 'anchorPeers go with bundleRef: leave them out, and the channel''s config names them'
                  rule: has(self.bundleRef) || !has(self.anchorPeers) || size(self.anchorPeers) == 0
              mspId:
                description: 'The organization''s MSP id: its name in policies and certificates, such as `Org1MSP`.'
                maxLength: 253
                minLength: 1
                pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                type: string
                x-kubernetes-validations:
                - message: an MSP id cannot change
                  rule: self == oldSelf
              networkRef:
                description: Name of the LedgerNetwork, in the same namespace.
                type: string
                x-kubernetes-validations:
                - message: an organization cannot move to another network
                  rule: self == oldSelf
              paused:
                description: Whether the operator leaves this organization alone, as with the annotation `weft.dev/paused`.
                type: boolean
              peers:
                default:
                  node: {}
                  replicas: 1
                description: The organization's peers.
                properties:
                  blockSource:
                    description: Where an organization's peers take blocks from.
                    enum:
                    - Orderers
                    - ElectedLeader
                    - StaticLeader
                    nullable: true
                    type: string
                  encryption:
                    description: |-
                      The peers encrypt their ledgers on disk; not when absent. A peer that has ledgers
                      does not start after this was added or removed, or with another scope.
                    nullable: true
                    properties:
                      scope:
                        default: PrivateData
                        description: What is encrypted.
                        enum:
                        - PrivateData
                        - All
                        type: string
                      secretRef:
                        description: |-
                          Secret with `keys`: one key of 32 or more hexadecimal digits in each line, the current one
                          first. With `weft up`, the file `ORGANIZATION/secrets/NAME/keys` of the network's directory.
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
                    - secretRef
                    type: object
                  join:
                    description: How a peer without a ledger joins a channel; from the genesis block when absent.
                    nullable: true
                    properties:
                      from:
                        description: |-
                          What the ledger begins with. After `Snapshot` a peer has no earlier blocks and no history of
                          keys. Where no peer can give a snapshot, it begins with the genesis block.
                        enum:
                        - Genesis
                        - Snapshot
                        type: string
                      policy:
                        description: |-
                          While no peer of this organization has the channel, a snapshot of another one is used if the
                          organizations that report its hash satisfy this signature policy, such as
                          `AND('Org1MSP.peer', 'Org2MSP.peer')`. Only own snapshots are used when absent.
                        maxLength: 4096
                        nullable: true
                        type: string
                    required:
                    - from
                    type: object
                  keptAnchorPeers:
                    description: |-
                      Addresses `host:port` of the organization's peers that run elsewhere. Each stays an anchor peer
                      of the channels that have it, beside the peers here.
                    items:
                      pattern: ^([A-Za-z0-9._-]+|\[[0-9a-fA-F:.]+\]):([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$
                      type: string
                    maxItems: 50
                    type: array
                  node:
                    default: {}
                    description: How the peers run; what is absent comes from the network's `node`.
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
                  replicas:
                    default: 1
                    description: Number of peers. An external organization has none here.
                    format: int64
                    maximum: 50.0
                    minimum: 0.0
                    type: integer
                type: object
              users:
                description: |-
                  People and programs that get an identity, besides `admin`, which is always there. Removing a
                  user, the role `Admin` or an attribute revokes the certificates that state it.
                items:
                  description: A user, person or program, with an identity.
                  properties:
                    attributes:
                      additionalProperties:
                        type: string
                      description: |-
                        What contracts may ask about the user, such as `department: sales`. The identity's certificate
                        states it, as those of fabric-ca do.
                      type: object
                    bindings:
                      description: Secrets with the user's identity and connection, for applications. For clusters only.
                      items:
                        description: |-
                          A Secret in the layout of the Service Binding specification, which is renewed with the user's
                          certificates.
                        properties:
                          channel:
                            description: The channel that the application uses.
                            maxLength: 249
                            pattern: ^[a-z][a-z0-9.-]*$
                            type: string
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          namespace:
                            description: |-
                              Its namespace; the organization's when absent. Another namespace consents by naming the
                              organization's namespace in its annotation `weft.dev/accept-bindings-from`.
                            maxLength: 63
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                        required:
                        - channel
                        - name
                        type: object
                      maxItems: 10
                      type: array
                    crypto:
                      description: |-
                        The kind of the user's signing key; the network's when absent. In a GM network `P256` is for
                        clients that know no SM2, on channels of `P256`.
                      enum:
                      - P256
                      - GM
                      type: string
                      x-kubernetes-validations:
                      - message: the kind of a user's key cannot change
                        rule: self == oldSelf
                    name:
                      description: 'Name: the common name of the certificate and the name of its files or Secret.'
                      maxLength: 40
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                      x-kubernetes-validations:
                      - message: '"admin" is always there: leave it out'
                        rule: self != 'admin'
                    replaces:
                      description: |-
                        A serial number of this user that `ca.revoked` has revoked. With it the user gets a new key, and
                        without it no certificate. It does not undo a later revocation.
                      nullable: true
                      pattern: ^[0-9a-fA-F]{1,40}$
                      type: string
                    role:
                      default: Client
                      description: What the certificate allows.
                      enum:
                      - Client
                      - Admin
                      type: string
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: crypto cannot be added or removed
                    rule: has(self.crypto) == has(oldSelf.crypto)
                maxItems: 200
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
            required:
            - mspId
            - networkRef
            type: object
            x-kubernetes-validations:
            - message: 'an external organization runs its own peers: leave out peers.replicas'
              rule: '!has(self.external) || self.peers.replicas <= 1'
            - message: 'a console reads from the organization''s own peers: remove console, or run a peer'
              rule: '!has(self.console) || (self.peers.replicas > 0 && !has(self.external))'
          status:
            default:
              observedGeneration: -1
            description: The last observed state of an organization.
            nullable: true
            properties:
              bindings:
                description: The Secrets that were delivered for the users' `bindings`, as `NAMESPACE/NAME`.
                items:
                  type: string
                type: array
              caExpiries:
                additionalProperties:
                  type: string
                default: {}
                description: When each root and intermediate CA of the MSP expires, RFC 3339, by its subject.
                type: object
              caFingerprint:
                description: 'Hash of the identity CA''s certificate, hexadecimal: fixed until a roll-over.'
                nullable: true
                type: string
              caGeneration:
                description: 'The generation of the CAs: that of the last roll-over, once it has begun.'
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
              endpoints:
                additionalProperties:
                  type: string
                default: {}
                description: |-
                  `host:port` of each peer, by name, and under `clients` that of the Service which leads to
                  any peer that is ready.
                type: object
              message:
                description: A summary in one sentence.
                nullable: true
                type: string
              observedGeneration:
                description: The `metadata.generation` that this status describes.
                format: int64
                nullable: true
                type: integer
              peers:
                description: Peers ready and wanted, as `2/2`.
                nullable: true
                type: string
              replicas:
                description: Number of pods, for `kubectl scale`.
                format: int64
                maximum: 4294967295.0
                minimum: 0.0
                nullable: true
                type: integer
              revokedUsers:
                additionalProperties:
                  type: string
                default: {}
                description: |-
                  The users of `spec.users` who were revoked and get no certificate, each with the serial number
                  that allows a new key as its `replaces`.
                type: object
              selector:
                description: Labels of these pods, as a selector.
                nullable: true
                type: string
              soonestExpiry:
                description: When the organization's first certificate expires, RFC 3339.
                nullable: true
                type: string
              tlsCaFingerprint:
                description: 'Hash of the TLS CA''s certificate, hexadecimal: fixed until a roll-over.'
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: Organization
        type: object
        x-kubernetes-validations:
        - message: the name must start with a letter and have at most 40 of a-z, 0-9, and inner dots and dashes
          rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$') && size(self.metadata.name) <= 40
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.peers.replicas
        statusReplicasPath: .status.replicas
      status: {}

# The operator without Helm, in the namespace weft-system: `kubectl apply --server-side -k charts`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - weft-operator/files/crds/chaincodes.yaml
  - weft-operator/files/crds/channels.yaml
  - weft-operator/files/crds/channelupdates.yaml
  - weft-operator/files/crds/ledgerbackups.yaml
  - weft-operator/files/crds/ledgernetworks.yaml
  - weft-operator/files/crds/organizations.yaml
  - weft-operator/files/crds/scheduledledgerbackups.yaml
  - kustomize/namespace.yaml
  - kustomize/operator.yaml

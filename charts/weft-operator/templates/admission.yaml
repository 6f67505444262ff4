{{- if and .Values.admissionPolicies.enabled (.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy") }}
{{- range $rule, $_ := .Files.Get "files/admission.yaml" | fromYaml }}
{{- $name := printf "%s-%s" (include "weft-operator.fullname" $) $rule }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "weft-operator.labels" $ | nindent 4 }}
spec:
  # The API server takes a moment to learn of new kinds, and nothing may fail meanwhile.
  failurePolicy: Ignore
  paramKind: {apiVersion: weft.dev/v1alpha1, kind: {{ .params }}}
  matchConstraints:
    resourceRules:
      - apiGroups: [weft.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [{{ .resource }}]
  matchConditions:
    - name: changed
      expression: oldObject == null{{ range .fields }} || oldObject.spec.?{{ . }} != object.spec.?{{ . }}{{ end }}
  validations:
    - expression: {{ printf "has(params.metadata.deletionTimestamp) || !(%s)" .conflict | quote }}
      messageExpression: {{ .message | quote }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "weft-operator.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  {{- with $.Values.watchNamespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
  {{- end }}
{{- end }}
{{- end }}

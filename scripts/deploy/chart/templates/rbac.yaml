{{- $name := include "cartwheel.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "cartwheel.metadata" . | nindent 2 }}
---
# A stopping pod reads the number of replicas, to tell a scale-down from a restart, and waits for the other pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "cartwheel.metadata" . | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "cartwheel.metadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
{{- if .Values.zones.enabled }}
{{- $globalName := printf "%s:%s" $name .Release.Namespace | quote }}
---
# A starting pod reads the zone label of its Kubernetes node.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $globalName }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $globalName }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $globalName }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}

{{/* Kubernetes appends 11 characters to a StatefulSet's name to form a label of at most 63. */}}
{{- define "cartwheel.name" -}}
{{- $name := ternary .Release.Name (printf "%s-cartwheel" .Release.Name) (contains "cartwheel" .Release.Name) -}}
{{- $name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "cartwheel.selector" -}}
app.kubernetes.io/name: cartwheel
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "cartwheel.labels" -}}
{{ include "cartwheel.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{- define "cartwheel.metadata" -}}
name: {{ include "cartwheel.name" . }}
namespace: {{ .Release.Namespace | quote }}
labels: {{- include "cartwheel.labels" . | nindent 2 }}
{{- end -}}

{{- define "cartwheel.secret" -}}
{{ .Values.existingSecret | default (include "cartwheel.name" .) }}
{{- end -}}

{{- define "cartwheel.podDomain" -}}
{{ include "cartwheel.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Takes a list of the root context and ordinals. */}}
{{- define "cartwheel.addresses" -}}
{{- $root := first . -}}
{{- range $index, $ordinal := rest . -}}
{{ if $index }} {{ end }}{{ include "cartwheel.name" $root }}-{{ $ordinal }}.{{ include "cartwheel.podDomain" $root }}:{{ $root.Values.ports.redis }}@{{ $root.Values.ports.peer }}
{{- end -}}
{{- end -}}

{{/* Not empty if the nodes have an ACL file, which excludes the `user` option. */}}
{{- define "cartwheel.hasAclFile" -}}
{{- if .Values.options.aclfile }}yes{{ end -}}
{{- range .Values.extraEnv }}{{ if eq .name "CARTWHEEL_ACLFILE" }}yes{{ end }}{{ end -}}
{{- end -}}

{{- define "cartwheel.metricsRules" -}}
+info +cluster|info +latency|histogram +latency|latest +slowlog|len +slowlog|get
{{- end -}}

{{/* `options` as arguments. YAML reads yes and no as booleans, and without toJson, large numbers get an exponent. */}}
{{- define "cartwheel.options" -}}
{{- $managed := list "port" "peer-port" "console-port" "bind" "peer-bind" "announce-host" "dir" "peers" "seeds" "replace" "zone" "write-zones" "requirepass" "cluster-secret" "cluster-secret-file" "sentinel-port" "sentinel-name" "shutdown-drain-ms" -}}
{{- if (.Values.sites).enabled -}}
  {{- $managed = concat $managed (list "site-name" "link-port" "link-bind" "link-address" "link-secret-file" "tls-link" "tls-link-cert-file" "tls-link-key-file" "tls-link-ca-cert-file") -}}
{{- end -}}
{{- range $name, $given := .Values.options -}}
  {{- /* YAML also reads the key n as a boolean. */ -}}
  {{- $name = ternary "n" $name (eq $name "false") -}}
  {{- if has $name $managed -}}
    {{- fail (printf "options.%s is set by the chart: see values.yaml" $name) -}}
  {{- end -}}
  {{- range $value := ternary $given (list $given) (kindIs "slice" $given) -}}
    {{- if kindIs "bool" $value -}}
      {{- $value = ternary "yes" "no" $value -}}
    {{- else if not (kindIs "string" $value) -}}
      {{- $value = toJson $value -}}
    {{- end }}
- {{ printf "--%s=%s" $name $value | quote }}
  {{- end -}}
{{- end -}}
{{- end -}}

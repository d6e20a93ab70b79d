{{/*
The StatefulSet's number of replicas. Helm forgets a value that an upgrade does not repeat, and `--reuse-values` brings
back old defaults. So the default is the current number, and a smaller number needs a confirmation.
Values can also outlast their upgrade, so the StatefulSet records the confirmation, which then no longer counts.
*/}}
{{- define "cartwheel.replicas" -}}
{{- $name := include "cartwheel.name" . -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $current := dig "spec" "replicas" 0 $installed | int -}}
{{- $isStopped := lt $current 3 -}}
{{- $nodes := $current -}}
{{- if $isStopped -}}
  {{- /* Any of the volumes may belong to a member. */ -}}
  {{- $nodes = 3 -}}
  {{- $prefix := printf "data-%s-" $name -}}
  {{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
    {{- if and (regexMatch (printf "^%s[0-9]+$" $prefix) .metadata.name) (not .metadata.deletionTimestamp) -}}
      {{- $nodes = trimPrefix $prefix .metadata.name | atoi | add1 | max $nodes | int -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- $wanted := int .Values.replicas -}}
{{- if kindIs "invalid" .Values.replicas -}}
  {{- $wanted = ternary $nodes $current (empty $installed) -}}
{{- else if and (gt $wanted 0) (lt $wanted $nodes) -}}
  {{- if $isStopped -}}
    {{- fail (printf "replicas is %d, but the stopped cluster has volumes for %d nodes. Set replicas=%d, or delete the volumes of nodes that have left" $wanted $nodes $nodes) -}}
  {{- else if ne (int .Values.scaleDownFrom) $nodes -}}
    {{- fail (printf "replicas is %d, but the cluster has %d nodes. Set replicas=%d to keep them, or scaleDownFrom=%d to scale down" $wanted $nodes $nodes $nodes) -}}
  {{- else if eq (dig "metadata" "annotations" "cartwheel/scale-down-from" "" $installed) (toString $nodes) -}}
    {{- fail (printf "replicas is %d, but the cluster has %d nodes, and scaleDownFrom remains from an earlier upgrade. First upgrade with replicas=%d and scaleDownFrom=0" $wanted $nodes $nodes) -}}
  {{- end -}}
{{- end -}}
{{- $wanted -}}
{{- end -}}

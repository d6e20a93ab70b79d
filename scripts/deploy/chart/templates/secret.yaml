{{- if not .Values.existingSecret }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (include "cartwheel.name" .) }}
apiVersion: v1
kind: Secret
metadata: {{- include "cartwheel.metadata" . | nindent 2 }}
  annotations:
    # The volumes outlive the release, so their credentials do too.
    helm.sh/resource-policy: keep
data:
  metrics-user: {{ b64enc "prometheus" | quote }}
  {{- range list "cluster-secret" "password" "metrics-password" }}
  {{ . }}: {{ dig "data" . (randAlphaNum 40 | b64enc) $installed | quote }}
  {{- end }}
{{- end }}

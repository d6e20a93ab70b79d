{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "cartwheel.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "cartwheel.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: console
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval | quote }}
      basicAuth:
        username: {name: {{ include "cartwheel.secret" . | quote }}, key: metrics-user}
        password: {name: {{ include "cartwheel.secret" . | quote }}, key: metrics-password}
      relabelings:
        # The alert rules need one job per cluster, whose name begins with "cartwheel".
        - {targetLabel: job, replacement: "cartwheel/{{ .Release.Namespace }}/{{ .Release.Name }}"}
        # Unlike its address, a pod's name survives a restart.
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}

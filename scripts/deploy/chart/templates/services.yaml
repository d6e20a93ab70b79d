apiVersion: v1
kind: Service
metadata: {{- include "cartwheel.metadata" . | nindent 2 }}
spec:
  selector: {{- include "cartwheel.selector" . | nindent 4 }}
  ports:
    - {name: redis, port: {{ .Values.ports.redis }}, targetPort: redis}
    {{- if .Values.sentinel.enabled }}
    - {name: sentinel, port: {{ .Values.ports.sentinel }}, targetPort: sentinel}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cartwheel.name" . }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  # Nodes must find each other before they are ready, and while they leave.
  publishNotReadyAddresses: true
  selector: {{- include "cartwheel.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := .Values.ports }}
    {{- if or (ne $name "sentinel") $.Values.sentinel.enabled }}
    - {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}}
    {{- end }}
    {{- end }}
{{- if (.Values.sites).enabled }}
---
# Separate from the clients' Service, so that a load balancer exposes only the link port.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cartwheel.name" . }}-link
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.sites.serviceAnnotations | nindent 4 }}
spec:
  type: {{ .Values.sites.serviceType }}
  selector: {{- include "cartwheel.selector" . | nindent 4 }}
  ports:
    - {name: link, port: {{ .Values.sites.port }}, targetPort: link}
{{- end }}

apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "cartwheel.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "cartwheel.selector" . | nindent 6 }}

{{- /* `helm upgrade --reuse-values` from an earlier chart has none of the defaults of `backup`. */}}
{{- $backup := .Values.backup | default dict }}
{{- if $backup.enabled }}
{{- if eq (empty $backup.remote) (empty $backup.existingClaim) }}
{{- fail "set either backup.remote or backup.existingClaim" }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  # The name of a CronJob has at most 52 characters.
  name: {{ include "cartwheel.name" . | trunc 45 | trimSuffix "-" }}-backup
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "cartwheel.labels" . | nindent 4 }}
spec:
  schedule: {{ $backup.schedule | default "0 3 * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A run that hangs must not block the next one.
      activeDeadlineSeconds: 72000
      template:
        metadata:
          # These must not match the nodes' selector, or the Services and the disruption budget would count this pod.
          labels:
            app.kubernetes.io/name: cartwheel-backup
            app.kubernetes.io/instance: {{ .Release.Name | quote }}
        spec:
          restartPolicy: Never
          {{- with $backup.serviceAccountName }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {{- toYaml .Values.podSecurityContext | nindent 12 }}
          imagePullSecrets: {{- toYaml .Values.imagePullSecrets | nindent 12 }}
          nodeSelector: {{- toYaml .Values.nodeSelector | nindent 12 }}
          tolerations: {{- toYaml .Values.tolerations | nindent 12 }}
          containers:
            - name: backup
              image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
              imagePullPolicy: {{ .Values.image.pullPolicy }}
              args:
                - backup
                - {{ printf "--into=%s" ($backup.remote | default "/backup") | quote }}
                - --keep={{ $backup.keep | default 7 | int }}
                - --host={{ include "cartwheel.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
                - --port={{ .Values.ports.redis }}
                - {{ printf "--user=%s" ($backup.user | default "default") | quote }}
                {{- range $backup.extraArgs }}
                - {{ quote . }}
                {{- end }}
              env:
                - name: REDISCLI_AUTH
                  valueFrom: {secretKeyRef: {name: {{ include "cartwheel.secret" . | quote }}, key: {{ $backup.passwordKey | default "password" | quote }}}}
              {{- with $backup.envSecret }}
              envFrom:
                - secretRef: {name: {{ quote . }}}
              {{- end }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              resources: {{- toYaml ($backup.resources | default dict) | nindent 16 }}
              volumeMounts:
                - {name: tmp, mountPath: /tmp}
                {{- if $backup.existingClaim }}
                - {name: backup, mountPath: /backup}
                {{- end }}
                {{- with $backup.extraVolumeMounts }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
          volumes:
            - {name: tmp, emptyDir: {}}
            {{- with $backup.existingClaim }}
            - {name: backup, persistentVolumeClaim: {claimName: {{ quote . }}}}
            {{- end }}
            {{- with $backup.extraVolumes }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
{{- end }}

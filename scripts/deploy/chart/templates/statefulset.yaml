{{- if and (gt (int .Values.zones.writeZones) 1) (not .Values.zones.enabled) }}
{{- fail "zones.writeZones needs zones.enabled" }}
{{- end }}
{{- if gt (int .Values.zones.writeZones) (int (.Values.options.w | default 2)) }}
{{- fail "zones.writeZones must not be more than options.w, which defaults to 2" }}
{{- end }}
{{- if ne (len (values .Values.ports | toStrings | uniq)) (len .Values.ports) }}
{{- fail "the ports must differ from each other" }}
{{- end }}
{{- /* `helm upgrade --reuse-values` from chart 1.0.0 has no `sites`. */}}
{{- $sites := .Values.sites | default dict }}
{{- if $sites.enabled }}
{{- if has (toString $sites.port) (values .Values.ports | toStrings) }}
{{- fail "sites.port must differ from the other ports" }}
{{- end }}
{{- if eq (empty $sites.tlsSecret) (not $sites.plaintext) }}
{{- fail "set either sites.tlsSecret or sites.plaintext" }}
{{- end }}
{{- end }}
{{- $secret := include "cartwheel.secret" . | quote }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "cartwheel.metadata" . | nindent 2 }}
  {{- with .Values.scaleDownFrom }}
  annotations:
    cartwheel/scale-down-from: {{ int . | quote }}
  {{- end }}
spec:
  replicas: {{ include "cartwheel.replicas" . }}
  serviceName: {{ include "cartwheel.name" . }}-nodes
  # No pod is ready without a quorum, so pods must not wait for each other.
  # With this policy, a rollout ignores unready pods that it has yet to update. The preStop hook waits for them.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "cartwheel.selector" . | nindent 6 }}
  # The template must not depend on `replicas`, or scaling would restart every pod.
  template:
    metadata:
      labels: {{- include "cartwheel.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      serviceAccountName: {{ include "cartwheel.name" . }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      imagePullSecrets: {{- toYaml .Values.imagePullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      affinity: {{- toYaml .Values.affinity | nindent 8 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "cartwheel.selector" . | nindent 14 }}
        {{- if .Values.zones.enabled }}
        - topologyKey: {{ .Values.zones.label | quote }}
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "cartwheel.selector" . | nindent 14 }}
        {{- end }}
      containers:
        - name: cartwheel
          image: "{{ required "set image.repository to your build of scripts/deploy/Containerfile" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - pod
            - start
            {{- include "cartwheel.options" . | indent 12 }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            # Always the first three pods, because nodes with different founders form different clusters.
            - name: POD_FOUNDERS
              value: {{ include "cartwheel.addresses" (list . 0 1 2) | quote }}
            # A founder on an empty volume joins through these pods, if any of them is running.
            - name: POD_SEEDS
              value: {{ include "cartwheel.addresses" (list . 3 4 5 6) | quote }}
            - name: POD_SECRET_DIR
              value: /var/run/secrets/cartwheel
            # Without a limit, Kubernetes would report the whole machine as `limits.memory`.
            - name: POD_MEMORY_BYTES
              valueFrom: {resourceFieldRef: {resource: {{ if ((.Values.resources).limits).memory }}limits{{ else }}requests{{ end }}.memory, divisor: "1"}}
            - name: POD_SERVICE_ACCOUNT_DIR
              value: /var/run/secrets/kubernetes.io/serviceaccount
            - name: CARTWHEEL_ANNOUNCE_HOST
              value: $(POD_NAME).{{ include "cartwheel.podDomain" . }}
            - name: CARTWHEEL_BIND
              value: "* -::*"
            - name: CARTWHEEL_PEER_BIND
              value: $(POD_IP)
            - name: CARTWHEEL_PORT
              value: {{ .Values.ports.redis | quote }}
            - name: CARTWHEEL_PEER_PORT
              value: {{ .Values.ports.peer | quote }}
            - name: CARTWHEEL_CONSOLE_PORT
              value: {{ .Values.ports.console | quote }}
            - name: CARTWHEEL_DIR
              value: /data
            - name: CARTWHEEL_SHUTDOWN_DRAIN_MS
              value: {{ int .Values.shutdownDrainMs | quote }}
            - name: CARTWHEEL_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: cluster-secret}}
            - name: CARTWHEEL_REQUIREPASS
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: password}}
            - name: POD_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            {{- if .Values.zones.enabled }}
            - name: POD_ZONE_LABEL
              value: {{ .Values.zones.label | quote }}
            - name: CARTWHEEL_WRITE_ZONES
              value: {{ .Values.zones.writeZones | quote }}
            {{- end }}
            {{- if .Values.sentinel.enabled }}
            - name: CARTWHEEL_SENTINEL_PORT
              value: {{ .Values.ports.sentinel | quote }}
            - name: CARTWHEEL_SENTINEL_NAME
              value: {{ .Values.sentinel.name | quote }}
            {{- if .Values.sentinel.auth }}
            - name: CARTWHEEL_SENTINEL_REQUIREPASS
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: password}}
            {{- end }}
            {{- end }}
            {{- if $sites.enabled }}
            - name: CARTWHEEL_SITE_NAME
              value: {{ required "sites.enabled needs sites.name" $sites.name | quote }}
            - name: CARTWHEEL_LINK_PORT
              value: {{ required "sites.enabled needs sites.port" $sites.port | quote }}
            - name: CARTWHEEL_LINK_SECRET_FILE
              value: /var/run/secrets/cartwheel-link/link-secret
            {{- with $sites.address }}
            - name: CARTWHEEL_LINK_ADDRESS
              value: {{ quote . }}
            {{- end }}
            {{- if $sites.plaintext }}
            - name: CARTWHEEL_TLS_LINK
              value: "no"
            {{- else }}
            - name: CARTWHEEL_TLS_LINK_CERT_FILE
              value: /var/run/secrets/cartwheel-link-tls/tls.crt
            - name: CARTWHEEL_TLS_LINK_KEY_FILE
              value: /var/run/secrets/cartwheel-link-tls/tls.key
            - name: CARTWHEEL_TLS_LINK_CA_CERT_FILE
              value: /var/run/secrets/cartwheel-link-tls/ca.crt
            {{- end }}
            {{- end }}
            {{- if and .Values.serviceMonitor.enabled (not (include "cartwheel.hasAclFile" .)) }}
            - name: METRICS_USER
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: metrics-user}}
            - name: METRICS_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: metrics-password}}
            - name: CARTWHEEL_USER
              value: $(METRICS_USER) on >$(METRICS_PASSWORD) {{ include "cartwheel.metricsRules" . }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            {{- range $name, $port := .Values.ports }}
            {{- if or (ne $name "sentinel") $.Values.sentinel.enabled }}
            - {name: {{ $name }}, containerPort: {{ $port }}}
            {{- end }}
            {{- end }}
            {{- if $sites.enabled }}
            - {name: link, containerPort: {{ $sites.port }}}
            {{- end }}
          # Only readiness depends on other nodes, because a restart does not bring back a quorum.
          startupProbe:
            httpGet: {path: /healthz, port: console}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
            terminationGracePeriodSeconds: 90
          livenessProbe:
            httpGet: {path: /healthz, port: console}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
            terminationGracePeriodSeconds: 90
          readinessProbe:
            httpGet: {path: /readyz, port: console}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 2
          lifecycle:
            preStop:
              exec:
                command: [cartwheel, pod, pre-stop]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            # Unlike variables, these files follow changes of their Secrets.
            - {name: cartwheel-secret, mountPath: /var/run/secrets/cartwheel, readOnly: true}
            {{- if $sites.enabled }}
            - {name: cartwheel-link, mountPath: /var/run/secrets/cartwheel-link, readOnly: true}
            {{- if $sites.tlsSecret }}
            - {name: cartwheel-link-tls, mountPath: /var/run/secrets/cartwheel-link-tls, readOnly: true}
            {{- end }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: cartwheel-secret, secret: {secretName: {{ $secret }}}}
        {{- if $sites.enabled }}
        - {name: cartwheel-link, secret: {secretName: {{ required "sites.enabled needs sites.secret" $sites.secret | quote }}}}
        {{- with $sites.tlsSecret }}
        - {name: cartwheel-link-tls, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size | quote }}

{{- define "eddy.backupPod" -}}
{{- with .Values.backup -}}
metadata:
  labels:
    {{- include "eddy.labels" $ | nindent 4 }}
    app.kubernetes.io/component: backup
spec:
  {{- include "eddy.pod" $ | nindent 2 }}
  restartPolicy: {{ if not .every }}Never{{ else }}Always{{ end }}
  {{- with .serviceAccountName }}
  serviceAccountName: {{ . | quote }}
  {{- end }}
  containers:
    - name: backup
      {{- include "eddy.container" $ | nindent 6 }}
      resources: {{ .resources | default dict | toJson }}
      env:
        - {name: EDDY_NODE, value: {{ include "eddy.serviceHost" $ }}}
        {{- include "eddy.loginEnv" $ | nindent 8 }}
      {{- with .envSecret }}
      envFrom:
        - secretRef: {name: {{ . | quote }}}
      {{- end }}
      {{- $place := list .destination }}
      {{- if .keySecret }}
      {{- $place = concat $place (list "--key-file" "/backup-key/key") }}
      {{- end }}
      {{- if not .every }}
      {{- $script := printf `eddyctl backup create "$@"; eddyctl backup verify "$@"; eddyctl backup prune "$@" --keep %d` (int .keep) }}
      command: {{ concat (list "sh" "-ec" $script "sh") $place | toJson }}
      {{- else }}
      {{- $flags := concat (list "--every" .every "--keep-daily" (int .keep)) (.extraArgs | default list) }}
      command: {{ concat (list "tini" "--" "eddyctl" "backup" "run") $place $flags | toStrings | toJson }}
      {{- end }}
      volumeMounts:
        - {name: tls, mountPath: /etc/eddy/tls, readOnly: true}
        - {name: scratch, mountPath: /var/tmp}
        {{- if .existingClaim }}
        - {name: backups, mountPath: /backups}
        {{- end }}
        {{- if .keySecret }}
        - {name: backup-key, mountPath: /backup-key, readOnly: true}
        {{- end }}
  volumes:
    {{- include "eddy.caVolume" $ | nindent 4 }}
    - {name: scratch, emptyDir: {}}
    {{- with .existingClaim }}
    - name: backups
      persistentVolumeClaim: {claimName: {{ . | quote }}}
    {{- end }}
    {{- with .keySecret }}
    - name: backup-key
      secret: {secretName: {{ . | quote }}}
    {{- end }}
{{- end -}}
{{- end -}}

{{- with .Values.backup }}
{{- if .destination }}
{{- if not (or (hasPrefix "s3://" .destination) (and .existingClaim (hasPrefix "/backups" .destination))) }}
{{- fail "backup.destination must be s3://BUCKET/PREFIX, or a directory under /backups with backup.existingClaim" }}
{{- end }}
{{- if and (not .every) .extraArgs }}
{{- fail "backup.extraArgs is for continuous backups: set backup.every, for example to 5m" }}
{{- end }}
apiVersion: {{ if not .every }}batch/v1{{ else }}apps/v1{{ end }}
kind: {{ if not .every }}CronJob{{ else }}Deployment{{ end }}
metadata:
  name: {{ include "eddy.name" $ }}-backup
  labels: {{- include "eddy.labels" $ | nindent 4 }}
spec:
  {{- if not .every }}
  schedule: {{ .schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template: {{- include "eddy.backupPod" $ | nindent 8 }}
  {{- else }}
  replicas: 1
  # Most volumes can be attached to only one machine.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "eddy.labels" $ | nindent 6 }}
      app.kubernetes.io/component: backup
  template: {{- include "eddy.backupPod" $ | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}

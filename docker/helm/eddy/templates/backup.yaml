{{- with .Values.backup }}
{{- if .destination }}
{{- if not (or (hasPrefix "s3://" .destination) (and .existingClaim (hasPrefix "/backups" .destination))) }}
{{- fail "backup.destination must be s3://BUCKET/PREFIX, or a directory under /backups with backup.existingClaim" }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "eddy.name" $ }}-backup
  labels: {{- include "eddy.labels" $ | nindent 4 }}
spec:
  schedule: {{ .schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels: {{- include "eddy.labels" $ | nindent 12 }}
        spec:
          {{- include "eddy.pod" $ | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "eddy.container" $ | nindent 14 }}
              env:
                - {name: DESTINATION, value: {{ .destination | quote }}}
                - {name: EDDY_NODE, value: {{ include "eddy.serviceHost" $ }}}
                {{- include "eddy.loginEnv" $ | nindent 16 }}
              {{- with .envSecret }}
              envFrom:
                - secretRef: {name: {{ . | quote }}}
              {{- end }}
              command:
                - sh
                - -ec
                - eddyctl backup create "$DESTINATION"; eddyctl backup prune "$DESTINATION" --keep {{ int .keep }}
              volumeMounts:
                - {name: tls, mountPath: /etc/eddy/tls, readOnly: true}
                - {name: scratch, mountPath: /var/tmp}
                {{- if .existingClaim }}
                - {name: backups, mountPath: /backups}
                {{- end }}
          volumes:
            {{- include "eddy.caVolume" $ | nindent 12 }}
            - {name: scratch, emptyDir: {}}
            {{- with .existingClaim }}
            - name: backups
              persistentVolumeClaim: {claimName: {{ . | quote }}}
            {{- end }}
{{- end }}
{{- end }}

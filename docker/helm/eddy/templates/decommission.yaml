{{- /* Without lookup, as under `helm template`, the job is always there and may find nothing to do. */}}
{{- $name := include "eddy.name" . }}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and .Release.IsUpgrade (or (not $present) (gt (int $present.spec.replicas) (int .Values.replicas))) }}
# Moves the data off the pods that a lower number of replicas removes. If it fails, Helm leaves them running.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-decommission
  labels: {{- include "eddy.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {{- include "eddy.labels" . | nindent 8 }}
    spec:
      {{- include "eddy.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: decommission
          {{- include "eddy.container" . | nindent 10 }}
          env:
            - {name: EDDY_NODE, value: {{ $name }}-0.{{ include "eddy.podDomain" . }}}
            {{- include "eddy.loginEnv" . | nindent 12 }}
          command:
            - sh
            - -ec
            - |
              members=$(eddyctl members)
              for ordinal in $(echo "$members" | sed -n 's/^{{ $name }}-\([0-9]*\)  .*/\1/p' | sort -rnu); do
                [ "$ordinal" -lt {{ int .Values.replicas }} ] || eddyctl cluster leave "{{ $name }}-$ordinal" --yes --wait
              done
              eddyctl cluster wait
          volumeMounts:
            - {name: tls, mountPath: /etc/eddy/tls, readOnly: true}
      volumes:
        {{- include "eddy.caVolume" . | nindent 8 }}
{{- end }}

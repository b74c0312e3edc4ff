{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "eddy.name" . }}
  labels:
    {{- include "eddy.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The job is then named eddy, as docker/alerts.yml expects.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "eddy.nodeLabels" . | nindent 6 }}
  endpoints:
    - port: http
      interval: {{ .Values.serviceMonitor.interval }}
      scheme: https
      tlsConfig:
        serverName: {{ include "eddy.serviceHost" . }}
        ca:
          secret: {name: {{ include "eddy.tlsSecret" . }}, key: ca.crt}
{{- end }}

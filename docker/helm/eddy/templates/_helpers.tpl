{{/* Short enough for the suffixes of pods and jobs. */}}
{{- define "eddy.name" -}}
{{- ternary .Release.Name (printf "%s-eddy" .Release.Name) (contains "eddy" .Release.Name) | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- define "eddy.serviceHost" -}}
{{ include "eddy.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Each pod has a DNS name in this domain. */}}
{{- define "eddy.podDomain" -}}
{{ include "eddy.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The DNS names of the certificate that all pods share, as a JSON list. */}}
{{- define "eddy.dnsNames" -}}
{{- $name := include "eddy.name" . -}}
{{- $short := printf "%s.%s" $name .Release.Namespace -}}
{{- list (printf "*.%s" (include "eddy.podDomain" .)) (include "eddy.serviceHost" .) (printf "%s.svc" $short) $short $name | toJson -}}
{{- end -}}

{{- define "eddy.authSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-auth" (include "eddy.name" .)) }}
{{- end -}}

{{- define "eddy.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "eddy.name" .)) }}
{{- end -}}

{{- define "eddy.labels" -}}
app.kubernetes.io/name: eddy
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "eddy.nodeLabels" -}}
{{ include "eddy.labels" . }}
app.kubernetes.io/component: node
{{- end -}}

{{/* What the pods of nodes and jobs have in common. It meets the restricted Pod Security Standard. */}}
{{- define "eddy.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 7400
  runAsGroup: 7400
  fsGroup: 7400
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.placement.nodeSelector }}
tolerations: {{ toJson .Values.placement.tolerations }}
{{- end -}}

{{- define "eddy.container" -}}
image: "{{ required "set image.repository to where you pushed Eddy's image" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* What eddyctl needs to log in. */}}
{{- define "eddy.loginEnv" -}}
- {name: EDDY_CA, value: /etc/eddy/tls/ca.crt}
- {name: EDDY_USER, value: {{ .Values.auth.user | quote }}}
- name: EDDY_PASSWORD
  valueFrom:
    secretKeyRef: {name: {{ include "eddy.authSecret" . }}, key: password}
{{- end -}}

{{/* Jobs get the CA certificate without the nodes' key. */}}
{{- define "eddy.caVolume" -}}
- name: tls
  secret:
    secretName: {{ include "eddy.tlsSecret" . }}
    items: [{key: ca.crt, path: ca.crt}]
{{- end -}}

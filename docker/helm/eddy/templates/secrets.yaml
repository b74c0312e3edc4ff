{{- /* Generated secrets survive upgrades by lookup, and an uninstallation as the volumes do. */}}
{{- if not .Values.auth.existingSecret }}
{{- $present := lookup "v1" "Secret" .Release.Namespace (include "eddy.authSecret" .) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "eddy.authSecret" . }}
  labels: {{- include "eddy.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  password: {{ dig "data" "password" (randAlphaNum 32 | b64enc) $present }}
{{- end }}
{{- if and .Values.tls.existingSecret .Values.tls.issuerRef }}
{{- fail "set either tls.existingSecret or tls.issuerRef, not both" }}
{{- else if .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "eddy.name" . }}
  labels: {{- include "eddy.labels" . | nindent 4 }}
spec:
  secretName: {{ include "eddy.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  dnsNames: {{ include "eddy.dnsNames" . }}
  usages: [digital signature, key encipherment, server auth, client auth]
{{- else if not .Values.tls.existingSecret }}
{{- $present := lookup "v1" "Secret" .Release.Namespace (include "eddy.tlsSecret" .) }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ include "eddy.tlsSecret" . }}
  labels: {{- include "eddy.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
{{- if $present }}
data: {{ toJson $present.data }}
{{- else }}
{{- $ca := genCA (printf "%s CA" (include "eddy.name" .)) 3650 }}
{{- $names := append (include "eddy.dnsNames" . | fromJsonArray) "localhost" }}
{{- $issued := genSignedCert (printf "%s node" (include "eddy.name" .)) (list "127.0.0.1") $names 3650 $ca }}
data:
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $issued.Cert }}
  tls.key: {{ b64enc $issued.Key }}
{{- end }}
{{- end }}

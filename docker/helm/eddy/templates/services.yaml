# For clients. It leads to a node that is ready, and every node serves every key.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "eddy.name" . }}
  labels: {{- include "eddy.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "eddy.nodeLabels" . | nindent 4 }}
  ports:
    - {name: standalone, port: 6379, targetPort: standalone}
    - {name: redis, port: 7379, targetPort: redis}
    - {name: native, port: 7400, targetPort: native}
    - {name: http, port: 7480, targetPort: http}
---
# Gives each pod its DNS name, also before it is ready, because nodes must find each other to get ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "eddy.name" . }}-nodes
  labels: {{- include "eddy.nodeLabels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "eddy.nodeLabels" . | nindent 4 }}
  ports:
    - {name: peer, port: 7401, targetPort: peer}
    - {name: http, port: 7480, targetPort: http}

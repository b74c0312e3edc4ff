{{- $name := include "eddy.name" . }}
{{- $domain := include "eddy.podDomain" . }}
{{- /* `helm upgrade --reuse-values` does not add values that an older chart lacked. */}}
{{- $drainSeconds := ternary .Values.drainSeconds 10 (hasKey .Values "drainSeconds") | int }}
{{- $seeds := list }}
{{- range until (min 3 .Values.replicas | int) }}
{{- $seeds = append $seeds (printf "%s-%d@%s-%d.%s:7401" $name . $name . $domain) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "eddy.nodeLabels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # The seeds become ready only together. An update replaces one pod at a time, but does not look at the pods that it
  # has yet to replace, so the preStop hook waits for those.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "eddy.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "eddy.nodeLabels" . | nindent 8 }}
    spec:
      {{- include "eddy.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add $drainSeconds .Values.safeToStopSeconds 60 }}
      {{- if .Values.placement.onePodPerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "eddy.nodeLabels" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.placement.zoneLabel }}
          maxSkew: 1
          # Machines without the label could otherwise take no pod.
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "eddy.nodeLabels" . | nindent 14 }}
      containers:
        - name: eddy
          {{- include "eddy.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          env:
            - name: EDDY_NODE_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: EDDY_NODE_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ .Values.placement.zoneLabel }}']
            - {name: EDDY_NODE_HOST, value: "$(EDDY_NODE_NAME).{{ $domain }}"}
            - {name: EDDY_CLUSTER, value: {{ $name | quote }}}
            - {name: EDDY_SEEDS, value: {{ join "," $seeds | quote }}}
            - {name: EDDY_BOOTSTRAP_DATABASES, value: linearizable}
            - {name: EDDY_BOOTSTRAP_FAILOVER, value: vote}
            - {name: EDDY_LISTENERS_STANDALONE, value: "6379"}
            - {name: EDDY_LISTENERS_INSECURE, value: "false"}
            - {name: EDDY_TLS_PEERS, value: require}
            - {name: EDDY_TLS_PEER_NAMES, value: "*.{{ $domain }}"}
            - {name: EDDY_TLS_CLIENTS, value: {{ .Values.tls.clients }}}
            - {name: EDDY_TLS_CA, value: /etc/eddy/tls/ca.crt}
            - {name: EDDY_TLS_CERTIFICATE, value: /etc/eddy/tls/tls.crt}
            - {name: EDDY_TLS_KEY, value: /etc/eddy/tls/tls.key}
            - {name: EDDY_FIRST_USER_NAME, value: {{ .Values.auth.user | quote }}}
            - {name: EDDY_FIRST_USER_PASSWORD_FILE, value: /etc/eddy/auth/password}
            - {name: EDDY_NODE, value: "$(EDDY_NODE_HOST)"}
            {{- include "eddy.loginEnv" . | nindent 12 }}
            {{- range $variable, $value := .Values.env }}
            {{- /* toString would write a large number as 1e+06. */}}
            - {name: {{ $variable | quote }}, value: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }}}
            {{- end }}
          ports:
            - {name: standalone, containerPort: 6379}
            - {name: redis, containerPort: 7379}
            - {name: native, containerPort: 7400}
            - {name: peer, containerPort: 7401}
            - {name: http, containerPort: 7480}
          # A node that repairs its files at startup may need hours.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 4320
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 4
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - {{ .Files.Get "pre-stop.sh" | toJson }}
                  - pre-stop.sh
                  - "{{ $drainSeconds }}"
                  - "{{ int .Values.safeToStopSeconds }}"
                  # Not the number itself, because a change of the template restarts all pods.
                  - "{{ min 3 .Values.replicas }}"
          volumeMounts:
            - {name: data, mountPath: /var/lib/eddy}
            - {name: tls, mountPath: /etc/eddy/tls, readOnly: true}
            - {name: auth, mountPath: /etc/eddy/auth, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: {{ include "eddy.tlsSecret" . }}, defaultMode: 288}  # 0440
        - name: auth
          secret: {secretName: {{ include "eddy.authSecret" . }}, defaultMode: 288}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.persistence.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "eddy.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "eddy.nodeLabels" . | nindent 6 }}

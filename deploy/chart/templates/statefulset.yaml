{{- include "ram.checkValues" . }}
{{- include "ram.checkChange" . }}
{{- $name := include "ram.name" . }}
{{- $memory := include "ram.memory" . | include "ram.quantity" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: "{{ $name }}"}
spec:
  serviceName: "{{ $name }}"
  replicas: {{ .Values.replicas }}
  # No pod is ready before the others run.
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: "{{ $name }}"}}
  template:
    metadata: {labels: {app: "{{ $name }}"}}
    spec:
      # Longer than the preStop hook plus --leave-timeout: a pod stays while the others need it.
      terminationGracePeriodSeconds: {{ include "ram.seconds" (list . "leave-timeout") | add 25 }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- with $value }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          {{- if .Values.onePodPerMachine }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: "{{ $name }}"}}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app: "{{ $name }}"}}
          {{- end }}
      containers:
        - name: ram
          image: {{ .Values.image }}
          {{- if .Values.plainManifest }}
          {{- include "ram.plainCommand" . | nindent 10 }}
          {{- else }}
          command: [ram, serve]
          envFrom:
            - configMapRef: {name: "{{ $name }}"}
          {{- end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- include "ram.variables" . | trim | nindent 12 }}
          ports:
            - {name: clients, containerPort: {{ include "ram.clientPort" . }}}
            - {name: peers, containerPort: 7379}
            - {name: http, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          {{- if ternary .Values.livenessProbe .Values.durable (kindIs "bool" .Values.livenessProbe) }}
          # Restarts a frozen process. /ready would also kill the survivors of an outage.
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
            terminationGracePeriodSeconds: 10
          {{- end }}
          # The node keeps serving until the Service's proxies have stopped sending it new clients.
          lifecycle:
            preStop: {sleep: {seconds: 5}}
          # The memory follows from --max-memory: see docs/operating/plan.md#sizing.
          resources:
            requests: {cpu: {{ .Values.cpu }}, memory: {{ $memory }}}
            limits: {memory: {{ $memory }}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /run/ram, readOnly: true}
            {{- if .Values.tlsSecretName }}
            - {name: tls, mountPath: /run/tls, readOnly: true}
            {{- end }}
            {{- if .Values.durable }}
            - {name: data, mountPath: /data}
            {{- end }}
      volumes:
        - name: keys
          # 288 is octal 0440: readable through fsGroup, and not by others.
          secret: {secretName: "{{ include "ram.secret" . }}", defaultMode: 288}
        {{- with .Values.tlsSecretName }}
        - name: tls
          secret: {secretName: "{{ . }}", defaultMode: 288}
        {{- end }}
  {{- if .Values.durable }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storageClass }}
        storageClassName: {{ toJson . }}
        {{- end }}
        # At least five times --max-memory, plus 200 MiB.
        resources: {requests: {storage: {{ include "ram.storage" . | include "ram.quantity" }}}}
  {{- end }}

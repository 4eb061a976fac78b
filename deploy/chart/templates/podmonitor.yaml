{{- $name := include "ram.name" . -}}
{{- with .Values.podMonitor.secretName -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: "{{ $name }}"
  labels: {{ $.Values.podMonitor.labels | default dict | toJson }}
spec:
  selector: {matchLabels: {app: "{{ $name }}"}}
  podMetricsEndpoints:
    - port: http
      basicAuth:
        username: {name: "{{ . }}", key: username}
        password: {name: "{{ . }}", key: password}
      {{- with $.Values.tlsSecretName }}
      scheme: https
      tlsConfig:
        ca: {secret: {name: "{{ . }}", key: ca.crt}}
        serverName: {{ $name }}-0.{{ include "ram.domain" (list $ $name) }}
      {{- end }}
      # The alerts look for `ram` in the job's name, and a pod's address changes at each restart.
      relabelings:
        - {targetLabel: job, replacement: ram/{{ $.Release.Namespace }}/{{ $name }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}

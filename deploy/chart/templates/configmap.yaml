{{- if not .Values.plainManifest -}}
{{- $name := include "ram.name" . -}}
# These options matter only when a node starts. Here, a change of them restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata: {name: "{{ $name }}"}
data:
  RAM_JOIN: "{{ include "ram.peers" (list . $name .Values.replicas) }}"
  RAM_NO_BOOTSTRAP: "{{ .Values.noBootstrap | default false }}"
{{- end }}

{{- if not .Values.plainManifest -}}
{{- $name := include "ram.name" . -}}
# These options matter only when a node starts. Here, a change of them restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata: {{ include "ram.metadata" (list . $name nil nil) }}
data:
  # Each pod replaces this namespace by its own.
  RAM_JOIN: "{{ include "ram.peers" (list .Release.Namespace $name (.Values.replicas | default (include "ram.listed" .))) }}"
  RAM_NO_BOOTSTRAP: "{{ .Values.noBootstrap | default false }}"
{{- end }}

apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: "{{ include "ram.name" . }}"}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: "{{ include "ram.name" . }}"}}

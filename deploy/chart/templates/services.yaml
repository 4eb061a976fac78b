{{- $name := include "ram.name" . -}}
# Gives each pod a stable name, also before it is ready: peers find each other here.
apiVersion: v1
kind: Service
metadata: {name: "{{ $name }}"}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: "{{ $name }}"}
  ports:
    - {name: peers, port: 7379, targetPort: peers}
    - {name: http, port: 8080, targetPort: http}
{{- if not .Values.splitFrom }}
---
# Clients reach the ready pods here.
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}-clients}
spec:
  selector: {app: "{{ $name }}"}
  ports:
    - {name: clients, port: {{ include "ram.clientPort" . }}, targetPort: clients}
{{- end }}

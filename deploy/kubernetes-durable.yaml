# kubernetes.yaml with a volume for each pod, so that the data survives a stop of all of them. Apply
# one file or the other. See docs/operating/deploy.md.

# Gives each pod a stable name, also before it is ready: peers find each other here.
apiVersion: v1
kind: Service
metadata: {name: ram}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: ram}
  ports:
    - {name: peers, port: 7379, targetPort: peers}
    - {name: http, port: 8080, targetPort: http}
---
# Clients reach the ready pods here.
apiVersion: v1
kind: Service
metadata: {name: ram-clients}
spec:
  selector: {app: ram}
  ports:
    - {name: clients, port: 6379, targetPort: clients}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: ram}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: ram}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ram}
spec:
  serviceName: ram
  replicas: 3
  # No pod is ready before a majority runs.
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: ram}}
  template:
    metadata: {labels: {app: ram}}
    spec:
      # Longer than the preStop hook plus --leave-timeout.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app: ram}}
      containers:
        - name: ram
          image: ram:local
          command: [ram, serve, --name, "$(POD)",
                    --cluster-secret-file, /run/ram/secret,
                    --listen, "[::]:6379", --advertise-client, "$(POD).ram:6379",
                    --cluster-listen, "[::]:7379", --advertise, "$(POD).ram:7379",
                    --join, "ram-0.ram:7379,ram-1.ram:7379,ram-2.ram:7379",
                    --http-listen, "[::]:8080",
                    --max-memory, 512MiB,
                    --data-dir, /data]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # A variable, so that `kubectl exec ram-0 -- ram status` has the password too.
            - {name: RAM_PASSWORD_FILE, value: /run/ram/password}
          ports:
            - {name: clients, containerPort: 6379}
            - {name: peers, containerPort: 7379}
            - {name: http, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          # The node keeps serving until the Service's proxies have stopped sending it new clients.
          lifecycle:
            preStop: {sleep: {seconds: 5}}
          # Change this together with --max-memory: see "Sizing" in docs/operating/plan.md.
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /run/ram, readOnly: true}
            - {name: data, mountPath: /data}
      volumes:
        - name: keys
          # 288 is octal 0440: readable through fsGroup, and not by others.
          secret: {secretName: ram, defaultMode: 288}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        # Five times --max-memory plus 200 MiB.
        resources: {requests: {storage: 3Gi}}

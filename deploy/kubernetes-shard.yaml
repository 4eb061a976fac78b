# One more shard of three nodes. Replace SHARD with its name, and PARENT with the StatefulSet of the
# shard that it splits from. docs/operating/shards.md has the commands.

# Gives each pod a stable name, also before it is ready: peers find each other here.
apiVersion: v1
kind: Service
metadata: {name: ram-SHARD}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: ram-SHARD}
  ports:
    - {name: peers, port: 7379, targetPort: peers}
    - {name: http, port: 8080, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: ram-SHARD}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: ram-SHARD}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ram-SHARD}
spec:
  serviceName: ram-SHARD
  replicas: 3
  # No pod is ready before the split, which needs all three.
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: ram-SHARD}}
  template:
    metadata: {labels: {app: ram-SHARD}}
    spec:
      # Longer than the preStop hook plus --leave-timeout, which is longer than --evict-after.
      terminationGracePeriodSeconds: 205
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
                labelSelector: {matchLabels: {app: ram-SHARD}}
      containers:
        - name: ram
          image: ram:local
          command: [ram, serve, --name, "$(POD)", --shard, "SHARD",
                    --cluster-secret-file, /run/ram/secret,
                    --listen, "[::]:6379", --advertise-client, "$(POD).ram-SHARD:6379",
                    --cluster-listen, "[::]:7379", --advertise, "$(POD).ram-SHARD:7379",
                    --join, "ram-SHARD-0.ram-SHARD:7379,ram-SHARD-1.ram-SHARD:7379",
                    --join, "ram-SHARD-2.ram-SHARD:7379",
                    --split-from, "PARENT-0.PARENT:7379,PARENT-1.PARENT:7379,PARENT-2.PARENT:7379",
                    --http-listen, "[::]:8080",
                    --max-memory, 512MiB,
                    --evict-after, 1m, --leave-timeout, 3m]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # A variable, so that `kubectl exec POD -- ram status` has the password too.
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
          # Neither may be below the parent's.
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /run/ram, readOnly: true}
      volumes:
        - name: keys
          # 288 is octal 0440: readable through fsGroup, and not by others.
          secret: {secretName: ram, defaultMode: 288}

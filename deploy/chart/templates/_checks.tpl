{{/* Refuses values that cannot work. values.schema.json has checked their types. */}}
{{- define "ram.checkValues" }}
  {{- $name := include "ram.name" . }}
  {{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) }}
    {{- fail (printf "%q cannot name a Service and a StatefulSet; set name to at most 52 of a-z, 0-9 and -, beginning with a letter" $name) }}
  {{- end }}
  {{- if eq (include "ram.maxMemory" .) "0" }}{{ fail "maxMemory must be at least 1MiB" }}{{ end }}
  {{- if and (not .Values.durable) (or .Values.storage .Values.storageClass) }}
    {{- fail "storage and storageClass have no effect with durable=false; remove them" }}
  {{- end }}
  {{- if and .Values.podMonitor.labels (not .Values.podMonitor.secretName) }}
    {{- fail "a PodMonitor needs a login; set podMonitor.secretName" }}
  {{- end }}

  {{- $isShard := ne (toString .Values.shard) "" }}
  {{- with .Values.splitFrom }}
    {{- if not $isShard }}{{ fail "splitFrom is set, but the new shard has no name; set shard" }}{{ end }}
    {{- if eq . $name }}{{ fail "splitFrom names this release; set it to the parent's" }}{{ end }}
    {{- if not $.Values.secretName }}
      {{- fail "all shards need the same secret and password; set secretName to the parent's Secret" }}
    {{- end }}
  {{- end }}

  {{- $own := dict "max-memory" "maxMemory" "max-clients" "connections" "join" "replicas" "expect" "replicas"
        "no-bootstrap" "noBootstrap" "shard" "shard" "split-from" "splitFrom" "password-file" "secretName"
        "cluster-secret-file" "secretName" "tls-cert" "tlsSecretName" "tls-key" "tlsSecretName" }}
  {{- $allowed := .Files.Get "options.txt" | trim | splitList "\n" }}
  {{- range $option, $value := .Values.options }}
    {{- if hasKey $own $option }}
      {{- fail (printf "the chart sets the option %s; use the value %s" $option (get $own $option)) }}
    {{- else if not (has $option $allowed) }}
      {{- fail (printf "options cannot have %q; it takes %s" $option (join ", " $allowed)) }}
    {{- end }}
  {{- end }}
  {{- with get .Values.options "data-dir" }}
    {{- if not (and $.Values.durable (regexMatch "^/data(/|$)" (clean (toString .)))) }}
      {{- fail "options.data-dir must be in the volume at /data, which needs durable=true" }}
    {{- end }}
  {{- end }}
  {{- if and (get .Values.options "bootstrap-from") (or $isShard .Values.noBootstrap (not .Values.durable)) }}
    {{- fail "options.bootstrap-from needs durable=true and noBootstrap=false, and is not for shards" }}
  {{- end }}
  {{- $leave := include "ram.seconds" (list . "leave-timeout") | int }}
  {{- $evict := include "ram.seconds" (list . "evict-after") | int }}
  {{- if gt $leave 600 }}{{ fail "options.leave-timeout must be at most 10m" }}{{ end }}
  {{- if and (not .Values.durable) (le $leave $evict) }}
    {{- fail "options.leave-timeout must be longer than options.evict-after, or a rollout can lose the data while a pod is down" }}
  {{- end }}
{{- end }}

{{/* Refuses values that do not fit what is installed. `helm template` cannot see that. */}}
{{- define "ram.checkChange" }}
  {{- $name := include "ram.name" . }}
  {{- $namespace := .Release.Namespace }}
  {{- with lookup "v1" "Secret" $namespace (include "ram.secret" .) }}
    {{- if not (and (dig "data" "secret" "" .) (dig "data" "password" "" .)) }}
      {{- fail (printf "the Secret %s needs the keys secret and password; add them, or set secretName" .metadata.name) }}
    {{- end }}
  {{- end }}
  {{- with and .Values.tlsSecretName (lookup "v1" "Secret" $namespace (.Values.tlsSecretName | default "-")) }}
    {{- if not (and (dig "data" "tls.crt" "" .) (dig "data" "tls.key" "" .) (dig "data" "ca.crt" "" .)) }}
      {{- fail (printf "the Secret %s needs the keys tls.crt, tls.key and ca.crt" .metadata.name) }}
    {{- end }}
  {{- end }}

  {{- with lookup "apps/v1" "StatefulSet" $namespace $name }}
    {{- if ne $.Values.durable (not (empty .spec.volumeClaimTemplates)) }}
      {{- fail "durable cannot change, because a StatefulSet cannot gain or lose volumes; move the data to a new release with a backup" }}
    {{- end }}
    {{- /* Pods that are still stopping count. After a scaling to 0, the join list does. */}}
    {{- $old := max .spec.replicas .status.replicas }}
    {{- if not .spec.replicas }}
      {{- $old = lookup "v1" "ConfigMap" $namespace $name | dig "data" "RAM_JOIN" "" | splitList "," | len }}
    {{- end }}
    {{- $least := max (sub $old 1) (min $old 3) }}
    {{- if and $.Values.durable (lt (int $.Values.replicas) $least) }}
      {{- fail (printf "a durable cluster shrinks by one pod at a time, to no fewer than three; this one has %d, so replicas must be at least %d. If it has never started, see docs/operating/kubernetes.md#on-a-laptop" $old $least) }}
    {{- end }}
  {{- else }}
    {{- /* Without a connection, this lookup gives no list, not even an empty one. */}}
    {{- with lookup "v1" "PersistentVolumeClaim" $namespace "" }}
      {{- $kept := 0 }}
      {{- range .items }}
        {{- if and (regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name) (not .metadata.deletionTimestamp) }}
          {{- $kept = add1 $kept }}
        {{- end }}
      {{- end }}
      {{- if and $.Values.noBootstrap (not $kept) }}
        {{- fail "with noBootstrap, a new cluster never starts; set it after the installation" }}
      {{- else if and $.Values.durable (le (mul $.Values.replicas 2) $kept) }}
        {{- fail (printf "an earlier installation has left %d volumes, and replicas=%v is no majority of them; raise it, or delete the claims data-%s-N that you no longer need" $kept $.Values.replicas $name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

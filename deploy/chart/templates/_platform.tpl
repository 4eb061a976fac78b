{{/* What a platform may require of the objects. `helm upgrade --reuse-values` keeps the defaults of
the installed chart, so any of these values may be missing. */}}

{{/* Labels or annotations, as JSON. Takes a list of maps, of which the last one wins. */}}
{{- define "ram.strings" }}
  {{- $all := dict }}
  {{- range . }}
    {{- range $key, $value := . }}
      {{- if not (kindIs "invalid" $value) }}
        {{- $_ := set $all $key (ternary $value (toJson $value) (kindIs "string" $value)) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if $all }}{{ toJson $all }}{{ end }}
{{- end }}

{{/* An object's metadata. Takes the context, and the object's name, labels and annotations. */}}
{{- define "ram.metadata" }}
  {{- $ := first . -}}
  {name: "{{ index . 1 }}"
  {{- /* Only `helm template` names the namespace; its lookup gives no list. Helm itself stores the
  objects in the release, so `helm uninstall` in a restored copy would delete the original. */}}
  {{- if not (or $.Values.plainManifest (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace "")) -}}
    , namespace: "{{ $.Release.Namespace }}"
  {{- end }}
  {{- with include "ram.strings" (list $.Values.commonLabels (index . 2)) }}, labels: {{ . }}{{ end }}
  {{- with include "ram.strings" (list (index . 3)) }}, annotations: {{ . }}{{ end -}}
  }
{{- end }}

{{- define "ram.podSecurityContext" }}
  {{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- range $key, $value := .Values.podSecurityContext }}
    {{- $_ := set $context $key $value }}
    {{- /* Helm 3 ignores a null for a dependency, so an empty string also removes a field. */}}
    {{- if has (toJson $value) (list `""` "null") }}{{ $_ := unset $context $key }}{{ end }}
  {{- end }}
  {{- toYaml $context }}
{{- end }}

{{/* The value `affinity`, plus the rules that keep the pods apart. */}}
{{- define "ram.affinity" }}
  {{- $pods := dict "matchLabels" (dict "app" (include "ram.name" .)) }}
  {{- $machine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods }}
  {{- $zone := dict "topologyKey" "topology.kubernetes.io/zone" "labelSelector" $pods }}
  {{- $required := list }}
  {{- $preferred := list (dict "weight" 100 "podAffinityTerm" $zone) }}
  {{- if .Values.onePodPerMachine }}
    {{- $required = list $machine }}
  {{- else }}
    {{- $preferred = prepend $preferred (dict "weight" 100 "podAffinityTerm" $machine) }}
  {{- end }}
  {{- $affinity := .Values.affinity | default dict | deepCopy }}
  {{- $apart := $affinity.podAntiAffinity | default dict }}
  {{- range $kind, $terms := dict "required" $required "preferred" $preferred }}
    {{- $key := print $kind "DuringSchedulingIgnoredDuringExecution" }}
    {{- with concat $terms (get $apart $key | default list) }}{{ $_ := set $apart $key . }}{{ end }}
  {{- end }}
  {{- set $affinity "podAntiAffinity" $apart | toYaml }}
{{- end }}

{{/* A constraint without a selector would count no pod, so it gets that of this release. */}}
{{- define "ram.spread" }}
  {{- $pods := dict "matchLabels" (dict "app" (include "ram.name" .)) }}
  {{- range .Values.topologySpreadConstraints }}
- {{ set (deepCopy .) "labelSelector" (.labelSelector | default $pods) | toJson }}
  {{- end }}
{{- end }}

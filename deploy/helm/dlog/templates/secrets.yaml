{{- $name := .Release.Name }}
{{- $namespace := .Release.Namespace }}
{{- if .Values.generate.credentials }}
{{- $admin := lookup "v1" "Secret" $namespace (print $name "-admin") }}
{{- $peer := lookup "v1" "Secret" $namespace (print $name "-peer") }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-admin
  labels: {{ include "dlog.selector" . }}
data:
  password: {{ dig "data" "password" (randAlphaNum 32 | b64enc) $admin | toJson }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-peer
  labels: {{ include "dlog.selector" . }}
data:
  secret: {{ dig "data" "secret" (randBytes 32 | sha256sum | b64enc) $peer | toJson }}
{{- end }}

{{- if .Values.generate.tls }}
{{- $authority := (lookup "v1" "Secret" $namespace (print $name "-ca")).data }}
{{- if not $authority }}
  {{- $made := genCA (print $name "-ca") 3650 }}
  {{- $authority = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
{{- end }}
{{- $root := get $authority "tls.crt" }}
{{- $names := append (include "dlog.names" . | splitList ",") (print "*." (include "dlog.domain" .)) }}
{{- with .Values.external.domain }}{{ $names = append $names (print "*." .) }}{{ end }}
{{- $old := lookup "v1" "Secret" $namespace (print $name "-tls") }}
{{- $oldNames := dig "metadata" "annotations" "dlog.internal/names" "" $old }}
{{- $leaf := $old.data }}
{{- if or (ne $oldNames (join "," $names)) (ne (dig "data" "ca.crt" "" $old) $root) }}
  {{- $made := genSignedCert $name nil $names 3650 (buildCustomCert $root (get $authority "tls.key")) }}
  {{- $leaf = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) "ca.crt" $root }}
{{- end }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-ca
  labels: {{ include "dlog.selector" . }}
data: {{ toJson $authority }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-tls
  labels: {{ include "dlog.selector" . }}
  annotations:
    dlog.internal/names: {{ join "," $names | toJson }}
data: {{ toJson $leaf }}
{{- end }}

{{/*
The operator renders these templates too, with values from its users. Insert every value with toJson or int, so that
it cannot add fields or objects. Of Helm's own functions, the operator has only include and lookup.
*/}}

{{- define "dlog.selector" -}}
{{ dict "app.kubernetes.io/name" "dlog" "app.kubernetes.io/instance" .Release.Name | toJson }}
{{- end }}

{{/* The names of the service that reaches any node, separated by commas. */}}
{{- define "dlog.names" -}}
{{- $qualified := printf "%s.%s" .Release.Name .Release.Namespace }}
{{- $names := concat (list .Release.Name $qualified (print $qualified ".svc")) .Values.extraNames }}
{{- with .Values.external.domain }}{{ $names = append $names (print $.Release.Name "." .) }}{{ end }}
{{- join "," $names }}
{{- end }}

{{/* The DNS suffix of the pods. */}}
{{- define "dlog.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{/* A service mesh reads the protocol from the prefix. PostgreSQL starts TLS only after a plaintext request. */}}
{{- define "dlog.sharedPorts" }}
    - {name: tcp-postgres, port: 5432, appProtocol: tcp}
    - {name: https, port: 9644, appProtocol: https}
{{- end }}

{{- define "dlog.podSecurity" -}}
{runAsNonRoot: true, runAsUser: 9092, runAsGroup: 9092, fsGroup: 9092, fsGroupChangePolicy: OnRootMismatch,
          seccompProfile: {type: RuntimeDefault}}
{{- end }}

{{- define "dlog.containerSecurity" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

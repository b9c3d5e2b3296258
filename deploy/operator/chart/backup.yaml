{{- define "backup.job" -}}
backoffLimit: 2
template:
  metadata:
    labels: {dlog.internal/backup: {{ toJson .Release.Name }}}
  spec:
    restartPolicy: Never
    automountServiceAccountToken: false
    enableServiceLinks: false
    imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
    securityContext: {{ include "dlog.podSecurity" . }}
    {{- $cluster := .Backup.Cluster }}
    {{- $destination := .Backup.URL | default "/backups" }}
    {{- $create := concat (list "backup" "create" $destination) (.Backup.Topics | default list) (list
        (printf "--bootstrap=%s.%s.svc:9092" $cluster .Release.Namespace)
        "--setting=security.protocol=sasl_ssl" "--setting=ssl.ca.location=/etc/dlog/tls/ca.crt"
        "--setting=sasl.username=admin" "--setting=sasl.password.file=/etc/dlog/admin/password") }}
    {{- if .Backup.Keep }}
    # Old backups are pruned only after a new one has succeeded.
    initContainers:
      - {{- include "backup.container" (list . $create) | nindent 8 }}
    {{- $prune := list "backup" "prune" $destination "--yes" (print "--keep=" .Backup.Keep) }}
    containers:
      - {{- include "backup.container" (list . $prune) | nindent 8 }}
    {{- else }}
    containers:
      - {{- include "backup.container" (list . $create) | nindent 8 }}
    {{- end }}
    volumes:
      - name: admin
        secret: {secretName: {{ print $cluster "-admin" | toJson }}, defaultMode: 288}
      - name: tls
        secret: {secretName: {{ print $cluster "-tls" | toJson }}, items: [{key: ca.crt, path: ca.crt}]}
      {{- with .Backup.Claim }}
      - name: backups
        persistentVolumeClaim: {claimName: {{ toJson . }}}
      {{- end }}
{{- end }}

{{- define "backup.container" -}}
{{- $top := first . -}}
name: {{ index (last .) 1 }}
image: {{ toJson $top.Values.image }}
args: {{ last . | toJson }}
{{- with $top.Backup.EnvironmentSecret }}
envFrom: [{secretRef: {name: {{ toJson . }}}}]
{{- end }}
securityContext: {{ include "dlog.containerSecurity" $top }}
volumeMounts:
  - {name: admin, mountPath: /etc/dlog/admin, readOnly: true}
  - {name: tls, mountPath: /etc/dlog/tls, readOnly: true}
  {{- if $top.Backup.Claim }}
  - {name: backups, mountPath: /backups}
  {{- end }}
{{- end }}

apiVersion: batch/v1
kind: {{ if .Backup.Schedule }}CronJob{{ else }}Job{{ end }}
metadata:
  name: {{ .Release.Name }}-backup
  labels: {dlog.internal/backup: {{ toJson .Release.Name }}}
spec:
  {{- if .Backup.Schedule }}
  schedule: {{ toJson .Backup.Schedule }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: {dlog.internal/backup: {{ toJson .Release.Name }}}
    spec:
      # A job that hangs, or whose pod cannot start, would block all later ones while the last success is reported.
      activeDeadlineSeconds: 86400
      {{- include "backup.job" . | nindent 6 }}
  {{- else }}
  {{- include "backup.job" . | nindent 2 }}
  {{- end }}

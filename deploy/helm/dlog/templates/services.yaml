{{- $name := .Release.Name }}
{{- $selector := include "dlog.selector" . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ toJson $name }}
  labels: {{ $selector }}
spec:
  selector: {{ $selector }}
  ports:
    - {name: tls-kafka, port: 9092, appProtocol: tls}
    {{- include "dlog.sharedPorts" . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{ merge (dict "app.kubernetes.io/component" "nodes") (fromJson $selector) | toJson }}
spec:
  clusterIP: None
  # A node becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {{ $selector }}
  ports:
    - {name: tls-kafka, port: 9092, appProtocol: tls}
    - {name: tcp-peer, port: 9190, appProtocol: tcp}
    {{- include "dlog.sharedPorts" . }}

{{- $external := .Values.external }}
{{- if $external.domain }}
{{- range $node := until (add1 .Values.replicas | int) }}
{{- $host := ternary $name (printf "%s-%d" $name $node) (eq $node 0) }}
{{- $record := dict "external-dns.alpha.kubernetes.io/hostname" (print $host "." $external.domain) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $host }}-external
  labels: {{ $selector }}
  annotations: {{ merge $record $external.annotations | toJson }}
spec:
  type: {{ toJson $external.type }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- if $node }}
  # A stopping node is no longer ready, but still serves its partitions until it has transferred them.
  publishNotReadyAddresses: true
  selector: {{ merge (dict "statefulset.kubernetes.io/pod-name" $host) (fromJson $selector) | toJson }}
  {{- else }}
  selector: {{ $selector }}
  {{- end }}
  ports:
    - {name: tls-kafka, port: 9094, appProtocol: tls}
    {{- include "dlog.sharedPorts" $ }}
{{- end }}
{{- end }}

{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ toJson $name }}
  labels: {{ merge (fromJson $selector) .Values.serviceMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {{ merge (dict "app.kubernetes.io/component" "nodes") (fromJson $selector) | toJson }}
  endpoints:
    - port: https
      scheme: https
      path: /metrics
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        ca: {secret: {name: {{ $name }}-tls, key: ca.crt}}
{{- end }}

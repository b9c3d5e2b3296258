{{- $name := .Release.Name }}
{{- $selector := include "dlog.selector" . }}
{{- $domain := include "dlog.domain" . }}
{{- $replicas := int .Values.replicas }}
{{- if not .Values.image }}{{ fail "image is not set: specify the DLog image in your registry" }}{{ end }}
{{- if lt $replicas 3 }}{{ fail "replicas must be at least 3, the default replication factor" }}{{ end }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $name) }}
  {{- fail "the name must be a DNS label of at most 40 characters that starts with a letter" }}
{{- end }}
{{- if and .Values.drainedTo (lt (int .Values.drainedTo) $replicas) }}
  {{- fail "remove drainedTo when you add nodes: it would confirm a later removal without a drain" }}
{{- end }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 | int }}
{{- if and (lt $replicas $running) (or (ne (int .Values.drainedTo) $replicas) (ne (add1 $replicas | int) $running)) }}
  {{- $last := sub $running 1 }}
  {{- fail (printf "remove one node at a time: run `dlog cluster drain %d`, then set replicas=%d and drainedTo=%d"
      $running $last $last) }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-nodes
  labels: {{ $selector }}
data:
  # Nodes 1 to 3 form the cluster, and the others join them. Scaling therefore changes no running pod.
  {{- range $node := untilStep 1 (add1 $replicas | int) 1 }}
  {{- $peers := list }}
  {{- range list 1 2 3 $node | uniq }}{{ $peers = append $peers (printf "%d=%s-%d.%s:9190" . $name . $domain) }}{{ end }}
  {{ $name }}-{{ $node }}.toml: |
    node.id = {{ $node }}
    cluster.nodes = {{ join "," $peers | toJson }}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ toJson $name }}
  labels: {{ $selector }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $selector }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ toJson $name }}
  labels: {{ $selector }}
spec:
  replicas: {{ $replicas }}
  ordinals: {start: 1}
  serviceName: {{ $name }}-nodes
  # No node becomes ready without a quorum.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.minReadySeconds }}
  updateStrategy: {type: {{ toJson .Values.updateStrategy }}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{ $selector }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ toJson . }}
        {{- end }}
        resources: {requests: {storage: {{ toJson .Values.storage.size }}}}
  template:
    metadata:
      labels: {{ merge (fromJson $selector) .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      automountServiceAccountToken: false
      # The variables for a service named dlog would look like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      securityContext: {{ include "dlog.podSecurity" . }}
      nodeSelector: {{ toJson .Values.placement.nodeSelector }}
      tolerations: {{ toJson .Values.placement.tolerations }}
      {{- if .Values.placement.onePerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {{ $selector }}}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" .Values.placement.requireZones }}
          labelSelector: {matchLabels: {{ $selector }}}
      containers:
        - name: dlog
          image: {{ toJson .Values.image }}
          {{- $listen := "INTERNAL://0.0.0.0:9092" }}
          {{- $advertise := printf "INTERNAL://$(POD_NAME).%s:9092" $domain }}
          {{- with .Values.external.domain }}
            {{- $listen = print $listen ",EXTERNAL://0.0.0.0:9094" }}
            {{- $advertise = print $advertise ",EXTERNAL://$(POD_NAME)." . ":9094" }}
          {{- end }}
          args:
            - --config=/etc/dlog/nodes/$(POD_NAME).toml
            # The volume's top directory belongs to root, and may contain lost+found.
            - --data-dir=/var/lib/dlog/data
            - --rack=$(ZONE)
            - --listen={{ $listen }}
            - {{ print "--advertise=" $advertise | toJson }}
            - --listener-security-protocol-map=INTERNAL:SASL_SSL,EXTERNAL:SASL_SSL
            - --postgres=sasl+tls://0.0.0.0:5432
            - --http=sasl+tls://0.0.0.0:9644
            - {{ print "--http-allowed-hosts=" (include "dlog.names" .) | toJson }}
            - --ssl-keystore-location=/etc/dlog/tls/tls.crt
            - --ssl-key-location=/etc/dlog/tls/tls.key
            - --cluster-listen=0.0.0.0:9190
            - --cluster-secret-file=/etc/dlog/peer/secret
            - {{ print "--super-users=User:" (prepend .Values.superUsers "admin" | join ";User:") | toJson }}
            {{- with .Values.tier.url }}
            - {{ print "--tier=" . | toJson }}
            {{- end }}
            {{- $reserved := list "config" "node.id" "data.dir" "rack" "listen" "listeners" "advertise" "postgres"
                "advertised.listeners" "listener.security.protocol.map" "http" "http.allowed.hosts" "super.users"
                "ssl.keystore.location" "ssl.key.location" "cluster.listen" "cluster.nodes" "cluster.secret.file"
                "tier" "tier.url" }}
            {{- range $key, $value := .Values.config }}
            {{- if or (kindIs "map" $value) (not (regexMatch "^[a-z0-9.]+$" $key)) }}
              {{- fail (printf "config has %q: write each setting as one key, such as log.retention.hours" $key) }}
            {{- end }}
            {{- if has $key $reserved }}{{ fail (printf "config has %s, which the chart sets" $key) }}{{ end }}
            {{- $text := ternary $value (toJson $value) (kindIs "string" $value) }}
            - {{ printf "--%s=%s" (replace "." "-" $key) $text | toJson }}
            {{- end }}
          {{- with .Values.tier.environmentSecret }}
          envFrom: [{secretRef: {name: {{ toJson . }}}}]
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: DLOG_BOOTSTRAP
              value: unix:/var/lib/dlog/data/dlog.sock
          ports:
            - {name: tls-kafka, containerPort: 9092}
            {{- if .Values.external.domain }}
            - {name: tls-external, containerPort: 9094}
            {{- end }}
            - {name: tcp-postgres, containerPort: 5432}
            - {name: https, containerPort: 9644}
            - {name: tcp-peer, containerPort: 9190}
          # Only the owner socket can create the first user, and only once the node has joined a quorum. A node may
          # wait long for that or for its recovery, and a restart would not help.
          startupProbe:
            exec: {command: [dlog, user, add, admin, --password-file=/etc/dlog/admin/password, --timeout-ms=4000]}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 43200
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{ toJson .Values.resources }}
          securityContext: {{ include "dlog.containerSecurity" . }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/dlog}
            - {name: nodes, mountPath: /etc/dlog/nodes, readOnly: true}
            {{- range list "tls" "peer" "admin" }}
            - {name: {{ . }}, mountPath: /etc/dlog/{{ . }}, readOnly: true}
            {{- end }}
            {{- if .Values.placement.requireZones }}
            # The kubelet rejects an empty variable here, with "missing value for ZONE". The image has no shell to check it.
            - {name: zone, mountPath: /etc/dlog/zone, readOnly: true, subPathExpr: $(ZONE)}
            {{- end }}
      volumes:
        {{- if .Values.placement.requireZones }}
        - {name: zone, emptyDir: {}}
        {{- end }}
        - name: nodes
          configMap: {name: {{ $name }}-nodes}
        {{- range list "tls" "peer" "admin" }}
        - name: {{ . }}
          # 0440: the node rejects a secret that other users can read.
          secret: {secretName: {{ $name }}-{{ . }}, defaultMode: 288}
        {{- end }}

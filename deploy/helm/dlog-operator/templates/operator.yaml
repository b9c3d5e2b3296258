{{- $name := .Release.Name }}
{{- $namespaces := .Values.namespaces | default (list .Release.Namespace) }}
{{- $labels := dict "app.kubernetes.io/name" "dlog-operator" "app.kubernetes.io/instance" $name | toJson }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  replicas: 1
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      securityContext: {runAsNonRoot: true, runAsUser: 9092, runAsGroup: 9092, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: operator
          image: {{ required "image is not set: specify the operator's image in your registry" .Values.image | toJson }}
          args:
            - --namespaces={{ join "," $namespaces }}
            - --lease={{ .Release.Namespace }}/{{ $name }}
            - --identity=$(POD_UID)
          env:
            - name: POD_UID
              valueFrom: {fieldRef: {fieldPath: metadata.uid}}
          ports:
            - {name: http-health, containerPort: 8081}
          livenessProbe:
            httpGet: {port: http-health, path: /healthz}
            initialDelaySeconds: 10
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [{{ $name }}], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-lease}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
{{- range $namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ quote . }}
# There is no privilege on volumes, and none to delete a StatefulSet or a secret.
rules:
  - {apiGroups: [dlog.internal], resources: [clusters, backups], verbs: [get, list, watch]}
  - {apiGroups: [dlog.internal], resources: [topics, users], verbs: [get, list, watch, update]}
  - apiGroups: [dlog.internal]
    resources: [clusters/status, topics/status, users/status, backups/status]
    verbs: [update]
  - {apiGroups: [""], resources: [secrets, configmaps], verbs: [get, create, patch]}
  - {apiGroups: [""], resources: [services], verbs: [get, list, create, patch, delete]}
  - {apiGroups: [""], resources: [pods], verbs: [list, delete]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, create, patch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, create, patch]}
  - {apiGroups: [batch], resources: [jobs], verbs: [get, list, create, patch]}
  - {apiGroups: [batch], resources: [cronjobs], verbs: [get, create, patch]}
  - {apiGroups: [monitoring.coreos.com], resources: [servicemonitors], verbs: [get, list, create, patch, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ quote . }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}

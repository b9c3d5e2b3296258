apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: backups.dlog.internal
spec:
  group: dlog.internal
  scope: Namespaced
  names: {kind: Backup, plural: backups, shortNames: [dlogbackup], categories: [dlog]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Last success, type: date, jsonPath: .status.lastSuccess}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
      schema:
        openAPIV3Schema:
          description: One backup, or a schedule of backups. Deleting it keeps the backups.
          type: object
          required: [spec]
          properties:
            metadata:
              type: object
              properties:
                name: {type: string, pattern: '^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$'}
            spec:
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: has(self.claim) != has(self.url)
                  message: specify either claim or url
                - rule: 'has(oldSelf.schedule) ? has(self.schedule) : self == oldSelf'
                  message: a single backup cannot be changed, and a schedule cannot be removed
                # Otherwise the status would report a success for a destination or topic that has no backup.
                - rule: has(self.claim) == has(oldSelf.claim) && has(self.topics) == has(oldSelf.topics)
                  message: the destination and the topics cannot be changed
              properties:
                cluster:
                  description: The name of a Cluster in this namespace.
                  type: string
                  pattern: '^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$'
                  x-kubernetes-validations: [{rule: self == oldSelf, message: cannot be changed}]
                claim:
                  description: The PersistentVolumeClaim that receives the backups.
                  type: string
                  minLength: 1
                  maxLength: 253
                  x-kubernetes-validations: [{rule: self == oldSelf, message: cannot be changed}]
                url:
                  description: The bucket and prefix that receive the backups.
                  type: string
                  maxLength: 1024
                  pattern: '^s3://'
                  x-kubernetes-validations: [{rule: self == oldSelf, message: cannot be changed}]
                environmentSecret: {type: string, description: A secret with the AWS_ variables for url.}
                topics:
                  description: By default the whole cluster is saved.
                  type: array
                  maxItems: 1000
                  x-kubernetes-validations: [{rule: self == oldSelf, message: cannot be changed}]
                  items: {type: string, maxLength: 249, pattern: '^[a-zA-Z0-9_][-a-zA-Z0-9._]*$'}
                schedule: {type: string, minLength: 1, description: A cron expression in UTC. Without it there is one backup.}
                keep:
                  description: Prunes the whole destination to this many backups per cluster and topic selection.
                  type: integer
                  format: int32
                  minimum: 1
            status:
              type: object
              properties:
                lastSuccess: {type: string, format: date-time}
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string}
                      status: {type: string}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer}
                      lastTransitionTime: {type: string, format: date-time}

apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: topics.dlog.internal
spec:
  group: dlog.internal
  scope: Namespaced
  names: {kind: Topic, plural: topics, shortNames: [dlogtopic], categories: [dlog]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.cluster}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
      schema:
        openAPIV3Schema:
          description: A topic. An existing topic of that name is adopted.
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: name cannot be changed
              properties:
                cluster:
                  description: The name of a Cluster in this namespace.
                  type: string
                  pattern: '^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$'
                  x-kubernetes-validations: [{rule: self == oldSelf, message: cannot be changed}]
                name:
                  description: The topic's name, if it differs from that of the resource.
                  type: string
                  maxLength: 249
                  pattern: '^_?[a-zA-Z0-9][-a-zA-Z0-9._]*$'
                partitions: {type: integer, format: int32, minimum: 1, description: It can only grow.}
                replicas: {type: integer, format: int32, minimum: 1, description: The replication factor. It can only grow.}
                config: {type: object, additionalProperties: {type: string}, description: Topic settings.}
                deletionPolicy:
                  description: With Delete, deleting this resource deletes the topic and its records.
                  type: string
                  enum: [Retain, Delete]
                  default: Retain
            status:
              type: object
              properties:
                config:
                  description: The settings that this resource has set, and resets when they leave the spec.
                  type: array
                  items: {type: string}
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

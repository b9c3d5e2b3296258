apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: users.dlog.internal
spec:
  group: dlog.internal
  scope: Namespaced
  names: {kind: User, plural: users, shortNames: [dloguser], categories: [dlog]}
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
          description: A user with a password and ACLs. Deleting it deletes both.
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
                  description: The user's name, if it differs from that of the resource.
                  type: string
                  maxLength: 253
                  pattern: '^[a-zA-Z0-9][-a-zA-Z0-9._@]*$'
                passwordSecret:
                  description: A secret in this namespace with the key password. By default RESOURCE-user is generated.
                  type: string
                  pattern: '^[a-z0-9][-a-z0-9.]*$'
                acls:
                  description: All ACLs of the user. Others are deleted.
                  type: array
                  maxItems: 200
                  items:
                    type: object
                    required: [resource, operations]
                    x-kubernetes-validations:
                      - rule: has(self.name) == (self.resource != 'cluster')
                        message: every resource except the cluster needs a name
                    properties:
                      resource: {type: string, enum: [topic, group, transactional-id, cluster]}
                      name: {type: string, minLength: 1, maxLength: 1024, description: A trailing * matches a prefix.}
                      deny: {type: boolean}
                      operations:
                        type: array
                        minItems: 1
                        maxItems: 10
                        items:
                          type: string
                          enum: [all, read, write, create, delete, alter, describe, describe-configs, alter-configs,
                                 idempotent-write]
            status:
              type: object
              properties:
                passwordVersion: {type: string, description: The version of the secret whose password is set.}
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

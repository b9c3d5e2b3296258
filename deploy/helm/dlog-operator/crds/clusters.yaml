apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: clusters.dlog.internal
spec:
  group: dlog.internal
  scope: Namespaced
  names: {kind: Cluster, plural: clusters, shortNames: [dlogcluster], categories: [dlog]}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas,
                labelSelectorPath: .status.selector}
      additionalPrinterColumns:
        - {name: Nodes, type: integer, jsonPath: .status.replicas}
        - {name: Image, type: string, jsonPath: .status.stable.image}
        - {name: Zone-aware, type: string, jsonPath: '.status.conditions[?(@.type=="ZoneAware")].status'}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
      schema:
        openAPIV3Schema:
          description: A DLog cluster. Deleting it keeps the volumes.
          type: object
          required: [spec]
          properties:
            metadata:
              type: object
              properties:
                name: {type: string, pattern: '^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$'}
            spec:
              type: object
              required: [image]
              properties:
                image: {type: string, minLength: 1, description: The DLog image. A change starts an upgrade.}
                replicas: {type: integer, default: 3, minimum: 0, maximum: 200, description: The number of nodes.}
                values:
                  description: Values of the dlog chart. A change is rolled out like an upgrade.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                upgrade:
                  type: object
                  default: {}
                  properties:
                    canarySeconds:
                      description: How long the first upgraded node must stay ready before the next one restarts.
                      type: integer
                      format: int32
                      minimum: 0
                      default: 300
                    settleSeconds:
                      description: How long all nodes must have been ready before one is restarted or removed.
                      type: integer
                      format: int32
                      minimum: 0
                      default: 30
                    timeoutSeconds:
                      description: An upgrade is rolled back if an upgraded node is not ready for this long.
                      type: integer
                      format: int32
                      minimum: 1
                      default: 600
                    finalize:
                      description: Raises the feature level once all nodes run this image. This prevents a downgrade.
                      type: string
            status:
              type: object
              properties:
                replicas: {type: integer}
                selector: {type: string}
                stable:
                  description: The last revision that ran on all nodes, and the target of a rollback.
                  type: object
                  properties:
                    image: {type: string}
                    values: {type: object, x-kubernetes-preserve-unknown-fields: true}
                stablePods: {type: string, description: The StatefulSet's revision for the stable revision.}
                failed: {type: string, description: The hash of the revision that was rolled back.}
                failure: {type: string, description: The reason for that rollback.}
                filled: {type: integer, description: The nodes up to this one have received their share of replicas.}
                draining: {type: integer, description: The node that is being drained.}
                finalized: {type: string, description: The image for which the feature level was last raised.}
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

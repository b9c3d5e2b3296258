# The image from deploy/operator/Containerfile, in your registry. Required.
image: ""
imagePullSecrets: []

# The namespaces to manage; by default that of the release. The operator has no privileges in any other.
namespaces: []

resources:
  requests:
    cpu: 100m
    memory: 128Mi

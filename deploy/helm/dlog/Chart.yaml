apiVersion: v2
name: dlog
description: A DLog cluster with TLS and authentication
version: 0.1.0
# The StatefulSet's ordinals start at 1.
kubeVersion: ">=1.31.0-0"

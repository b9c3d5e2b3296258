apiVersion: v2
name: dlog-operator
description: The operator for DLog's Cluster, Topic, User and Backup resources
version: 0.1.0
kubeVersion: ">=1.31.0-0"

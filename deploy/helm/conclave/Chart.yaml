apiVersion: v2
name: conclave
description: A Raft coordination service that also speaks etcd's API, spread over zones
type: application
version: 0.6.0
appVersion: 0.6.0
# The sleep action of preStop is on by default since 1.30.
kubeVersion: ">=1.30.0-0"
keywords: [raft, etcd, coordination]

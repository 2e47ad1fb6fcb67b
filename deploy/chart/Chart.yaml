apiVersion: v2
name: etcd
version: 0.9.0
appVersion: 3.7.1-0.9.0
description: A cluster of an etcd-compatible store that founds, repairs and resizes itself
type: application
kubeVersion: '>=1.25.0-0'
keywords: [etcd, key-value, raft]

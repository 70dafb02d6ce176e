apiVersion: v2
name: dwcp
description: A group of DWCP nodes with mutual TLS
type: application
version: 3.1.0
appVersion: 3.1.0
kubeVersion: ">=1.29.0-0"

apiVersion: v2
name: dwcp
description: A group of DWCP nodes with mutual TLS
type: application
version: 3.5.0
appVersion: 3.5.0
kubeVersion: ">=1.29.0-0"

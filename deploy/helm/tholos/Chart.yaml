apiVersion: v2
name: tholos
description: A distributed wide-column store that speaks CQL
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.25.0-0"

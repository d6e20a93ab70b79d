apiVersion: v2
name: cartwheel
description: A Redis-protocol key-value server that works like Amazon's Dynamo
type: application
version: 1.3.0
appVersion: "1.3.0"
kubeVersion: ">=1.25.0-0"

apiVersion: v2
name: tavola
description: The DynamoDB API on your own Kubernetes, durable and replicated over zones
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: '>=1.32.0-0'
keywords: [dynamodb, database]
home: https://tavola.dev

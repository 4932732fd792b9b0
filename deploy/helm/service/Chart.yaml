apiVersion: v2
name: akkapaxos-service
description: A web service with AkkaPaxos entities on many nodes
version: 0.4.0
kubeVersion: ">=1.28.0-0"

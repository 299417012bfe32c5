apiVersion: v2
name: caspaxos
description: An Orleans cluster that stores its own state, with CasPaxos.Orleans
type: application
kubeVersion: ">=1.30.0-0"
version: 0.9.0
appVersion: "0.9"

apiVersion: v2
name: ram
description: A replicated in-memory key-value store with the Redis protocol
version: 1.0.0
# For the preStop hook that sleeps.
kubeVersion: ">=1.30.0-0"

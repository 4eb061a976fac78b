# Three ram nodes on one machine. docs/operating/deploy.md explains this file.
#
#   docker compose build && docker compose up --wait
#   export REDISCLI_AUTH=$(docker compose exec -T n1 cat /run/ram/password)
#   redis-cli -p 6381 set color green
#   redis-cli -p 6383 get color
name: ram

x-container: &container
  image: ram:local
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  depends_on:
    keys: {condition: service_completed_successfully}
  environment:
    RAM_LISTEN: "[::]:6379"
    RAM_CLUSTER_LISTEN: "[::]:7379"
    RAM_HTTP_LISTEN: "[::]:8080"
    RAM_JOIN: n1:7379,n2:7379,n3:7379
    RAM_CLUSTER_SECRET_FILE: /run/ram/secret
    RAM_PASSWORD_FILE: /run/ram/password
    RAM_MAX_MEMORY: 512MiB
  volumes: ["keys:/run/ram:ro"]
  mem_limit: 1g  # at least 781 MiB for this RAM_MAX_MEMORY: docs/operating/plan.md
  ulimits: {nofile: 16384}
  restart: unless-stopped
  # Covers --leave-timeout (5 s), and the last memory-only node's wait while another copies the data.
  stop_grace_period: 60s
  healthcheck:
    test: [CMD, ram, status, --check, --allow-degraded]
    interval: 2s
    timeout: 5s
    retries: 5
    start_period: 1m

services:
  # Generates the cluster secret and the client password on the first start, and exits.
  keys:
    <<: *container
    build: .
    network_mode: none
    volumes: ["keys:/run/ram"]
    entrypoint: [sh, -ec]
    command:
      - |
        umask 077
        for file in /run/ram/secret /run/ram/password; do
          test -s $$file || od -An -v -N32 -w32 -tx1 /dev/urandom | tr -d ' ' >$$file
        done

  n1:
    <<: *node
    command: >-
      serve --name n1 --advertise n1:7379 --advertise-client n1:6379
      --advertise-http 127.0.0.1:8381
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:8381:8080"]

  n2:
    <<: *node
    command: >-
      serve --name n2 --advertise n2:7379 --advertise-client n2:6379
      --advertise-http 127.0.0.1:8382
    ports: ["127.0.0.1:6382:6379", "127.0.0.1:8382:8080"]

  n3:
    <<: *node
    command: >-
      serve --name n3 --advertise n3:7379 --advertise-client n3:6379
      --advertise-http 127.0.0.1:8383
    ports: ["127.0.0.1:6383:6379", "127.0.0.1:8383:8080"]

volumes:
  keys:

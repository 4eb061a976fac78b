# Gives each node of compose.yaml a volume, so that the data survives a stop of all of them.
#
#   export COMPOSE_FILE=compose.yaml:compose.durable.yaml
#   docker compose build && docker compose up --wait
services:
  n1:
    environment: {RAM_DATA_DIR: /data}
    volumes: ["n1:/data"]
  n2:
    environment: {RAM_DATA_DIR: /data}
    volumes: ["n2:/data"]
  n3:
    environment: {RAM_DATA_DIR: /data}
    volumes: ["n3:/data"]

volumes:
  n1:
  n2:
  n3:

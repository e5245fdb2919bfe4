# Three nodes on one machine:
#
#   docker compose -f deploy/container/compose.yaml up -d
#   docker compose -f deploy/container/compose.yaml exec node1 tholos --host /var/lib/tholos/tholos.sock cql
#
# The first node's ports are this machine's: drivers on 9042, and HTTP on 9180. HTTP has metrics, health checks and
# the console. Both ports execute CQL without a login, so publish them only on 127.0.0.1 (docs/guides/install.md).
name: tholos

x-node: &node
  image: tholos
  pull_policy: never
  environment:
    THOLOS_SEEDS: node1,node2,node3
    THOLOS_SETTINGS: memory=1GiB console_hosts=127.0.0.1,localhost
  mem_limit: 1536m
  stop_grace_period: 2m
  restart: unless-stopped
  healthcheck:
    test: ["CMD", "curl", "--fail", "--silent", "http://127.0.0.1:9180/readyz"]
    interval: 10s
    start_period: 60s

services:
  node1:
    <<: *node
    # Only this service builds the image. Compose builds before it creates any container.
    build:
      context: ../..
      dockerfile: deploy/container/Dockerfile
    ports: ["127.0.0.1:9042:9042", "127.0.0.1:9180:9180"]
    volumes: ["node1:/var/lib/tholos"]
  node2:
    <<: *node
    volumes: ["node2:/var/lib/tholos"]
  node3:
    <<: *node
    volumes: ["node3:/var/lib/tholos"]

volumes:
  node1:
  node2:
  node3:

# Three nodes on one machine: see server/docs/containers.md. From a clone:
#   cd scripts/deploy
#   printf 'PASSWORD=%s\nCLUSTER_SECRET=%s\n' $(openssl rand -hex 16) $(openssl rand -hex 32) > .env
#   docker compose up --wait
name: cartwheel

x-options: &options
  CARTWHEEL_PORT: "6379"
  CARTWHEEL_PEER_PORT: "16379"
  CARTWHEEL_CONSOLE_PORT: "8080"
  # The founders. Give further nodes CARTWHEEL_SEEDS instead, and leave this list unchanged.
  CARTWHEEL_PEERS: node1:6379@16379 node2:6379@16379 node3:6379@16379
  CARTWHEEL_REQUIREPASS: ${PASSWORD:?set it in .env, as the top of compose.yaml shows}
  CARTWHEEL_CLUSTER_SECRET: ${CLUSTER_SECRET:?set it in .env, as the top of compose.yaml shows}

x-node: &node
  build:
    context: ../..
    dockerfile: scripts/deploy/Containerfile
  restart: unless-stopped
  # A clean shutdown spends up to a minute saving large collections.
  stop_grace_period: 90s
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - >-
        fetch('http://' + process.env.CARTWHEEL_ANNOUNCE_HOST + ':' + process.env.CARTWHEEL_CONSOLE_PORT + '/readyz')
        .then((response) => process.exit(response.ok ? 0 : 1))
    interval: 10s
    timeout: 10s
    start_period: 5m

services:
  node1:
    <<: *node
    environment:
      <<: *options
      CARTWHEEL_ANNOUNCE_HOST: node1
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:8001:8080"]
    volumes: ["node1:/data"]
  node2:
    <<: *node
    environment:
      <<: *options
      CARTWHEEL_ANNOUNCE_HOST: node2
    ports: ["127.0.0.1:7002:6379", "127.0.0.1:8002:8080"]
    volumes: ["node2:/data"]
  node3:
    <<: *node
    environment:
      <<: *options
      CARTWHEEL_ANNOUNCE_HOST: node3
    ports: ["127.0.0.1:7003:6379", "127.0.0.1:8003:8080"]
    volumes: ["node3:/data"]

volumes:
  node1:
  node2:
  node3:

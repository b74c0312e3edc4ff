# Two regions of three nodes each (docs/concepts/regions.md). From the root of the tree (docker-compose 1.29 works too):
#
#   docker compose -p eddy-regions -f docker/regions.yml up -d
#   docker compose -p eddy-regions -f docker/regions.yml run --rm eddyctl region list
#   docker compose -p eddy-regions -f docker/regions.yml kill us1 us2 us3      # `start` brings the region back
#   docker compose -p eddy-regions -f docker/regions.yml down                  # with -v the data goes, too
#
# The cluster has no login, so its ports are published only on 127.0.0.1: native 1840k, Redis 1837k and HTTP 1848k, where k is
# 1 to 3 for eu and 4 to 6 for us.

x-environment: &environment
  EDDY_SEEDS: eu1@eu1:7401/z1,eu2@eu2:7401/z2,eu3@eu3:7401/z3,us1@us1:7401/z1,us2@us2:7401/z2,us3@us3:7401/z3
  EDDY_CLUSTER: eddy
  # Counts only for a new cluster: in a cut, only eu serves the Redis databases 1 to 15, until you promote us.
  # Unlike in compose.yml they have no replicated log, so both regions store them.
  EDDY_BOOTSTRAP_DATABASES: eventual
  EDDY_STORAGE_MEMORY_LIMIT: 256MiB
  EDDY_ANNOUNCE_HOST: 127.0.0.1
  EDDY_ANNOUNCE_TO: external
  EDDY_LISTENERS_INSECURE: "true"

x-image: &image
  image: eddy
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *image
  restart: unless-stopped
  stop_grace_period: 20s

services:
  eu1:
    <<: *node
    # Only one service builds the image, because concurrent builds of one tag can fail.
    build:
      context: ..
      dockerfile: docker/Dockerfile
      target: eddy
      args: {PRESET: release}  # quicker to build than the default, pgo
    environment: {<<: *environment, EDDY_NODE_NAME: eu1, EDDY_NODE_REGION: eu,
                  EDDY_ANNOUNCE_NATIVE: 18401, EDDY_ANNOUNCE_RESP: 18371, EDDY_ANNOUNCE_HTTP: 18481}
    ports: ["127.0.0.1:18401:7400", "127.0.0.1:18371:7379", "127.0.0.1:18481:7480"]
    volumes: ["eu1:/var/lib/eddy"]

  eu2:
    <<: *node
    environment: {<<: *environment, EDDY_NODE_NAME: eu2, EDDY_NODE_REGION: eu,
                  EDDY_ANNOUNCE_NATIVE: 18402, EDDY_ANNOUNCE_RESP: 18372, EDDY_ANNOUNCE_HTTP: 18482}
    ports: ["127.0.0.1:18402:7400", "127.0.0.1:18372:7379", "127.0.0.1:18482:7480"]
    volumes: ["eu2:/var/lib/eddy"]

  eu3:
    <<: *node
    environment: {<<: *environment, EDDY_NODE_NAME: eu3, EDDY_NODE_REGION: eu,
                  EDDY_ANNOUNCE_NATIVE: 18403, EDDY_ANNOUNCE_RESP: 18373, EDDY_ANNOUNCE_HTTP: 18483}
    ports: ["127.0.0.1:18403:7400", "127.0.0.1:18373:7379", "127.0.0.1:18483:7480"]
    volumes: ["eu3:/var/lib/eddy"]

  us1:
    <<: *node
    environment: {<<: *environment, EDDY_NODE_NAME: us1, EDDY_NODE_REGION: us,
                  EDDY_ANNOUNCE_NATIVE: 18404, EDDY_ANNOUNCE_RESP: 18374, EDDY_ANNOUNCE_HTTP: 18484}
    ports: ["127.0.0.1:18404:7400", "127.0.0.1:18374:7379", "127.0.0.1:18484:7480"]
    volumes: ["us1:/var/lib/eddy"]

  us2:
    <<: *node
    environment: {<<: *environment, EDDY_NODE_NAME: us2, EDDY_NODE_REGION: us,
                  EDDY_ANNOUNCE_NATIVE: 18405, EDDY_ANNOUNCE_RESP: 18375, EDDY_ANNOUNCE_HTTP: 18485}
    ports: ["127.0.0.1:18405:7400", "127.0.0.1:18375:7379", "127.0.0.1:18485:7480"]
    volumes: ["us2:/var/lib/eddy"]

  us3:
    <<: *node
    environment: {<<: *environment, EDDY_NODE_NAME: us3, EDDY_NODE_REGION: us,
                  EDDY_ANNOUNCE_NATIVE: 18406, EDDY_ANNOUNCE_RESP: 18376, EDDY_ANNOUNCE_HTTP: 18486}
    ports: ["127.0.0.1:18406:7400", "127.0.0.1:18376:7379", "127.0.0.1:18486:7480"]
    volumes: ["us3:/var/lib/eddy"]

  # Not started by `up`: `run --rm eddyctl VERB`.
  eddyctl:
    <<: *image
    profiles: [tools]
    entrypoint: [tini, --, eddyctl]
    command: [help]
    environment:
      EDDY_NODE: eu1,eu2,eu3,us1,us2,us3
      TMPDIR: /var/lib/eddy  # the image's anonymous volume, which --rm deletes
    healthcheck:
      disable: true

volumes:
  eu1:
  eu2:
  eu3:
  us1:
  us2:
  us3:

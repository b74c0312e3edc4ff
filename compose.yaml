# Three nodes on this machine, for development (docs/operate/docker.md):
#
#   docker compose up -d                        # the first run compiles Eddy
#   docker compose exec node1 eddyctl status
#   docker compose run --rm eddyctl chaos --seconds 60
#   docker compose down                         # -v also deletes the data and the backups
#
# node1 has Eddy's usual ports, node2 adds 100 to each, and node3 adds 200. STANDALONE_PORT replaces 6379, if Redis has taken it.
# The cluster has no login, so its ports are published only on 127.0.0.1.
#
# Nodes and volumes are named differently from those of docker/compose.yml, because both projects may be called "eddy".

x-environment: &environment
  EDDY_SEEDS: n1@node1:7401/z1,n2@node2:7401/z2,n3@node3:7401/z3
  EDDY_CLUSTER: local
  EDDY_STORAGE_MEMORY_LIMIT: 256MiB
  EDDY_LISTENERS_STANDALONE: 6379
  EDDY_LISTENERS_INSECURE: "true"
  EDDY_LOG_FORMAT: text
  TMPDIR: /var/lib/eddy  # for eddyctl, because the root file system is read-only
  # Clients on the host are told the published ports, because macOS and Windows cannot reach a container's address.
  EDDY_ANNOUNCE_HOST: 127.0.0.1
  EDDY_ANNOUNCE_TO: external

x-node: &node
  image: eddy
  pull_policy: never
  command: ${EDDYD_FLAGS:-}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 20s

services:
  node1:
    <<: *node
    # Only one service builds the image, because concurrent builds of one tag can fail.
    build:
      context: .
      dockerfile: docker/Dockerfile
      target: eddy
      args: {PRESET: release}  # quicker to build than the default, pgo
    environment:
      <<: *environment
      EDDY_NODE_NAME: n1
      EDDY_ANNOUNCE_NATIVE: 7400
      EDDY_ANNOUNCE_RESP: 7379
      EDDY_ANNOUNCE_STANDALONE: ${STANDALONE_PORT:-6379}
      EDDY_ANNOUNCE_SHARD: 17379
      EDDY_ANNOUNCE_HTTP: 7480
    ports:
      - 127.0.0.1:7400:7400
      - 127.0.0.1:7379:7379
      - 127.0.0.1:${STANDALONE_PORT:-6379}:6379
      - 127.0.0.1:17379:17379
      - 127.0.0.1:7480:7480
    volumes:
      - node1:/var/lib/eddy
      # Also here, because `docker compose cp` needs a container that exists.
      - backups:/backups
      - reports:/reports

  node2:
    <<: *node
    environment:
      <<: *environment
      EDDY_NODE_NAME: n2
      EDDY_ANNOUNCE_NATIVE: 7500
      EDDY_ANNOUNCE_RESP: 7479
      EDDY_ANNOUNCE_STANDALONE: 6479
      EDDY_ANNOUNCE_SHARD: 17479
      EDDY_ANNOUNCE_HTTP: 7580
    ports:
      - 127.0.0.1:7500:7400
      - 127.0.0.1:7479:7379
      - 127.0.0.1:6479:6379
      - 127.0.0.1:17479:17379
      - 127.0.0.1:7580:7480
    volumes:
      - node2:/var/lib/eddy

  node3:
    <<: *node
    environment:
      <<: *environment
      EDDY_NODE_NAME: n3
      EDDY_ANNOUNCE_NATIVE: 7600
      EDDY_ANNOUNCE_RESP: 7579
      EDDY_ANNOUNCE_STANDALONE: 6579
      EDDY_ANNOUNCE_SHARD: 17579
      EDDY_ANNOUNCE_HTTP: 7680
    ports:
      - 127.0.0.1:7600:7400
      - 127.0.0.1:7579:7379
      - 127.0.0.1:6579:6379
      - 127.0.0.1:17579:17379
      - 127.0.0.1:7680:7480
    volumes:
      - node3:/var/lib/eddy

  # Starts only when named: docker compose up -d node4
  node4:
    <<: *node
    profiles: [more]
    environment:
      <<: *environment
      EDDY_NODE_NAME: n4
      EDDY_NODE_HOST: node4
      EDDY_NODE_ZONE: z4
      EDDY_ANNOUNCE_NATIVE: 7700
      EDDY_ANNOUNCE_RESP: 7679
      EDDY_ANNOUNCE_STANDALONE: 6679
      EDDY_ANNOUNCE_SHARD: 17679
      EDDY_ANNOUNCE_HTTP: 7780
    ports:
      - 127.0.0.1:7700:7400
      - 127.0.0.1:7679:7379
      - 127.0.0.1:6679:6379
      - 127.0.0.1:17679:17379
      - 127.0.0.1:7780:7480
    volumes:
      - node4:/var/lib/eddy

  # For `run --rm eddyctl COMMAND`. `chaos` and `demo` need this container, because their nodes use the same ports as ours.
  eddyctl:
    <<: *node
    profiles: [tools]
    entrypoint: [tini, --, eddyctl]
    command: [help]
    working_dir: /reports
    environment:
      EDDY_NODE: node1,node2,node3
      TMPDIR: /var/lib/eddy  # the image's anonymous volume, which --rm deletes
    healthcheck:
      disable: true
    volumes:
      - backups:/backups
      - backup-key:/backup-key
      - reports:/reports

  # Continuous backups, with `--profile backup`. To encrypt them, run `eddyctl backup keygen /backup-key/key` in the
  # service above, and set BACKUP_OPTIONS="--key-file /backup-key/key".
  backup:
    <<: *node
    profiles: [backup]
    restart: unless-stopped
    entrypoint: [tini, --, eddyctl]
    command: backup run ${BACKUP_DESTINATION:-/backups} ${BACKUP_OPTIONS:-}
    environment:
      EDDY_NODE: node1,node2,node3
      TMPDIR: /var/lib/eddy
      AWS_ACCESS_KEY_ID:
      AWS_SECRET_ACCESS_KEY:
      AWS_SESSION_TOKEN:
      AWS_REGION:
      AWS_ENDPOINT_URL:
    healthcheck:
      disable: true
    volumes:
      - backups:/backups
      - backup-key:/backup-key:ro

volumes:
  node1:
  node2:
  node3:
  node4:
  backups:
  backup-key:
  reports:

# Five nodes in three zones. From the root of the tree (docker-compose 1.29 works too):
#
#   docker compose -f docker/compose.yml up -d                     # all at once: they find each other
#   docker compose -f docker/compose.yml run --rm eddyctl status
#   docker compose -f docker/compose.yml --profile more up -d --scale more=2      # two more nodes, which join
#   docker compose -f docker/compose.yml down                      # with -v the data goes, too
#
# This cluster is open to everybody who reaches it. secure.yml adds TLS and a login: use it to publish beyond loopback.
# `--profile monitoring` adds Prometheus on 127.0.0.1:19090 and Grafana on 127.0.0.1:13000.
#
# With EDDY_USER and EDDY_PASSWORD in the environment or in .env that user is made, and everybody has to log in. eddyctl reads
# the same variables.
#
# Ports are published on 127.0.0.1, or where PUBLISH says. Node k has 1740k (native), 1737k (Redis), 1637k (standalone), 1738k (shard)
# and 1748k (HTTP). Each setting of docs/reference/configuration.md is a variable here: EDDY_, its section and its key.
#
# The nodes of the profile `more` lose their data with `down`. For a lasting node, copy the service n5 and its volume, and give
# it another name, other ports, EDDY_NODE_HOST and EDDY_NODE_ZONE. With secure.yml, also copy a node's entry there and add its name
# to NODES; every `up` issues new node certificates. Decommission a node before you remove its container.

x-environment: &environment
  # The same for all, as are buckets. The first founds the cluster.
  EDDY_SEEDS: n1@n1:7401/z1,n2@n2:7401/z2,n3@n3:7401/z3,n4@n4:7401/z1,n5@n5:7401/z2
  EDDY_CLUSTER: eddy
  EDDY_STORAGE_MEMORY_LIMIT: 256MiB
  # Clients on the host are told the published ports, and clients in the Compose network the service names.
  EDDY_ANNOUNCE_HOST: ${ANNOUNCE:-127.0.0.1}
  EDDY_ANNOUNCE_TO: external
  # Only this machine reaches the ports. For another PUBLISH use secure.yml.
  EDDY_LISTENERS_INSECURE: "true"
  # The cluster as one Redis server, published at 1637k. This also opens the shard port for cluster clients, at 1738k.
  EDDY_LISTENERS_STANDALONE: "6379"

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
  n1:
    <<: *node
    # Only one service builds the image, because concurrent builds of one tag can fail.
    build:
      context: ..
      dockerfile: docker/Dockerfile
      target: eddy
      args: {PRESET: release}  # quicker to build than the default, pgo
    environment:
      <<: *environment
      EDDY_NODE_NAME: n1
      EDDY_ANNOUNCE_NATIVE: 17401
      EDDY_ANNOUNCE_RESP: 17371
      EDDY_ANNOUNCE_STANDALONE: 16371
      EDDY_ANNOUNCE_SHARD: 17381
      EDDY_ANNOUNCE_HTTP: 17481
    ports:
      - ${PUBLISH:-127.0.0.1}:17401:7400
      - ${PUBLISH:-127.0.0.1}:17371:7379
      - ${PUBLISH:-127.0.0.1}:16371:6379
      - ${PUBLISH:-127.0.0.1}:17381:17379
      - ${PUBLISH:-127.0.0.1}:17481:7480
    volumes:
      - n1:/var/lib/eddy

  n2:
    <<: *node
    environment:
      <<: *environment
      EDDY_NODE_NAME: n2
      EDDY_ANNOUNCE_NATIVE: 17402
      EDDY_ANNOUNCE_RESP: 17372
      EDDY_ANNOUNCE_STANDALONE: 16372
      EDDY_ANNOUNCE_SHARD: 17382
      EDDY_ANNOUNCE_HTTP: 17482
    ports:
      - ${PUBLISH:-127.0.0.1}:17402:7400
      - ${PUBLISH:-127.0.0.1}:17372:7379
      - ${PUBLISH:-127.0.0.1}:16372:6379
      - ${PUBLISH:-127.0.0.1}:17382:17379
      - ${PUBLISH:-127.0.0.1}:17482:7480
    volumes:
      - n2:/var/lib/eddy

  n3:
    <<: *node
    environment:
      <<: *environment
      EDDY_NODE_NAME: n3
      EDDY_ANNOUNCE_NATIVE: 17403
      EDDY_ANNOUNCE_RESP: 17373
      EDDY_ANNOUNCE_STANDALONE: 16373
      EDDY_ANNOUNCE_SHARD: 17383
      EDDY_ANNOUNCE_HTTP: 17483
    ports:
      - ${PUBLISH:-127.0.0.1}:17403:7400
      - ${PUBLISH:-127.0.0.1}:17373:7379
      - ${PUBLISH:-127.0.0.1}:16373:6379
      - ${PUBLISH:-127.0.0.1}:17383:17379
      - ${PUBLISH:-127.0.0.1}:17483:7480
    volumes:
      - n3:/var/lib/eddy

  n4:
    <<: *node
    environment:
      <<: *environment
      EDDY_NODE_NAME: n4
      EDDY_ANNOUNCE_NATIVE: 17404
      EDDY_ANNOUNCE_RESP: 17374
      EDDY_ANNOUNCE_STANDALONE: 16374
      EDDY_ANNOUNCE_SHARD: 17384
      EDDY_ANNOUNCE_HTTP: 17484
    ports:
      - ${PUBLISH:-127.0.0.1}:17404:7400
      - ${PUBLISH:-127.0.0.1}:17374:7379
      - ${PUBLISH:-127.0.0.1}:16374:6379
      - ${PUBLISH:-127.0.0.1}:17384:17379
      - ${PUBLISH:-127.0.0.1}:17484:7480
    volumes:
      - n4:/var/lib/eddy

  n5:
    <<: *node
    environment:
      <<: *environment
      EDDY_NODE_NAME: n5
      EDDY_ANNOUNCE_NATIVE: 17405
      EDDY_ANNOUNCE_RESP: 17375
      EDDY_ANNOUNCE_STANDALONE: 16375
      EDDY_ANNOUNCE_SHARD: 17385
      EDDY_ANNOUNCE_HTTP: 17485
    ports:
      - ${PUBLISH:-127.0.0.1}:17405:7400
      - ${PUBLISH:-127.0.0.1}:17375:7379
      - ${PUBLISH:-127.0.0.1}:16375:6379
      - ${PUBLISH:-127.0.0.1}:17385:17379
      - ${PUBLISH:-127.0.0.1}:17485:7480
    volumes:
      - n5:/var/lib/eddy

  # Nodes beyond the seeds, as many as --scale says. Each is named after the container in which it first ran, keeps that
  # name with its data, and is reached by the name of the container in which it runs now. Its volume has no name, so
  # `down` loses it: let the node leave first. Zones are what fails together: give yours.
  more:
    <<: *node
    profiles: [more]
    environment:
      <<: *environment
      EDDY_NODE_ZONE: z3
      # Its ports are not published, so clients on the host are not sent here.
      EDDY_ANNOUNCE_NATIVE: 0
      EDDY_ANNOUNCE_RESP: 0
      EDDY_ANNOUNCE_STANDALONE: 0
      EDDY_ANNOUNCE_HTTP: 0
    entrypoint:
      - tini
      - --
      - sh
      - -c
      - |
        [ -s name ] || cat /etc/hostname >name
        export EDDY_NODE_NAME="$$(cat name)" EDDY_NODE_HOST="$$(cat /etc/hostname)"
        exec eddyd

  # Makes the first user, where one is named, and ends. Until everybody has to log in it tries again.
  user:
    <<: *image
    restart: on-failure
    environment:
      EDDY_NODE: n1,n2,n3,n4,n5
      FIRST_USER: ${EDDY_USER:-}
      FIRST_PASSWORD: ${EDDY_PASSWORD:-}
    healthcheck:
      disable: true
    entrypoint:
      - tini
      - --
      - sh
      - -c
      - |
        [ -n "$$FIRST_USER" ] && [ -n "$$FIRST_PASSWORD" ] || exit 0
        eddyctl user list >/dev/null
        [ $$? != 9 ] || exit 0    # one has to log in already
        echo "$$FIRST_PASSWORD" | eddyctl user set "$$FIRST_USER" on resetpass allkeys allcommands --ask-password &&
          eddyctl user set default off

  # Not started by `up`: `run --rm eddyctl VERB`.
  eddyctl:
    <<: *image
    profiles: [tools]
    entrypoint: [tini, --, eddyctl]
    command: [help]
    environment:
      EDDY_NODE: n1,n2,n3,n4,n5
      EDDY_USER: ${EDDY_USER:-}
      EDDY_PASSWORD: ${EDDY_PASSWORD:-}
      TMPDIR: /var/lib/eddy  # the image's anonymous volume, which --rm deletes
    healthcheck:
      disable: true
    volumes:
      - cluster-backups:/backups
      - cluster-backup-key:/backup-key

  # Continuous backups, with `--profile backup`. To encrypt them, run `eddyctl backup keygen /backup-key/key` in the
  # service above, and set BACKUP_OPTIONS="--key-file /backup-key/key".
  backup:
    <<: *image
    profiles: [backup]
    restart: unless-stopped
    entrypoint: [tini, --, eddyctl]
    command: backup run ${BACKUP_DESTINATION:-/backups} ${BACKUP_OPTIONS:-}
    environment:
      EDDY_NODE: n1,n2,n3,n4,n5
      EDDY_USER: ${EDDY_USER:-}
      EDDY_PASSWORD: ${EDDY_PASSWORD:-}
      TMPDIR: /var/lib/eddy
      AWS_ACCESS_KEY_ID:
      AWS_SECRET_ACCESS_KEY:
      AWS_SESSION_TOKEN:
      AWS_REGION:
      AWS_ENDPOINT_URL:
    healthcheck:
      disable: true
    volumes:
      - cluster-backups:/backups
      - cluster-backup-key:/backup-key:ro

  # These two have no login, so PUBLISH does not apply to them.
  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [monitoring]
    restart: unless-stopped
    command: [--config.file=/etc/eddy/monitoring/prometheus.yml, --storage.tsdb.path=/prometheus]
    ports:
      - 127.0.0.1:19090:9090
    volumes:
      - ./monitoring:/etc/eddy/monitoring:ro
      - ./alerts.yml:/etc/eddy/alerts.yml:ro

  grafana:
    image: grafana/grafana:12.1.0
    profiles: [monitoring]
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/eddy/dashboards/eddy.json
    ports:
      - 127.0.0.1:13000:3000
    volumes:
      - ./monitoring/grafana-datasource.yml:/etc/grafana/provisioning/datasources/eddy.yml:ro
      - ./monitoring/grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/eddy.yml:ro
      - ./grafana.json:/etc/eddy/dashboards/eddy.json:ro

volumes:
  n1:
  n2:
  n3:
  n4:
  n5:
  cluster-backups:
  cluster-backup-key:

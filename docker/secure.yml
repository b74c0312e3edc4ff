# Goes over compose.yml: TLS between the nodes and for clients, and a login for everybody.
#
#   docker compose -f docker/compose.yml -f docker/secure.yml up -d
#   docker compose -f docker/compose.yml -f docker/secure.yml logs setup     # how to connect
#
# The user is EDDY_USER, or admin. Its password is EDDY_PASSWORD at the first start, or a generated one.
# To serve other machines, set PUBLISH to the address to listen on and ANNOUNCE to the host that clients connect to.

x-environment: &environment
  EDDY_LISTENERS_INSECURE: "false"
  EDDY_TLS_PEERS: require
  EDDY_TLS_CLIENTS: require
  EDDY_TLS_CA: /etc/eddy/secrets/ca.crt
  EDDY_FIRST_USER_NAME: ${EDDY_USER:-admin}
  EDDY_FIRST_USER_PASSWORD_FILE: /etc/eddy/secrets/password
  # For the health check.
  EDDY_CA: /etc/eddy/secrets/ca.crt

x-reads-secrets: &reads-secrets
  depends_on:
    setup:
      condition: service_completed_successfully
  volumes:
    - secrets:/etc/eddy/secrets:ro

services:
  # Keeps the CA and the password, and issues new node certificates at every start, so they follow ANNOUNCE and do not expire.
  setup:
    image: eddy
    pull_policy: never
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    network_mode: none
    healthcheck:
      disable: true
    environment:
      NODES: n1 n2 n3 n4 n5
      ANNOUNCE: ${ANNOUNCE:-127.0.0.1}
      FIRST_USER: ${EDDY_USER:-admin}
      FIRST_PASSWORD: ${EDDY_PASSWORD:-}
    volumes:
      - ca:/etc/eddy/ca
      - secrets:/etc/eddy/secrets
    working_dir: /etc/eddy/ca
    entrypoint:
      - sh
      - -ec
      - |
        [ -s ca.key ] || eddyctl cert ca --quiet >/dev/null
        cp ca.crt ../secrets/
        for node in $$NODES; do
          rm -f "$$node.crt" "$$node.key"
          eddyctl cert node "$$node" --host "$$node,localhost,127.0.0.1,$$ANNOUNCE" --quiet >/dev/null
          cp -p "$$node.crt" "$$node.key" ../secrets/
        done
        umask 077
        [ -s ../secrets/password ] ||
          printf '%s\n' "$${FIRST_PASSWORD:-$$(od -An -N24 -tx1 /dev/urandom | tr -d ' \n')}" >../secrets/password
        cat <<TEXT
        To connect from the host, with 'compose' standing for docker compose and both files:
          compose exec -T n1 cat /etc/eddy/secrets/ca.crt >ca.crt
          export EDDY_CA=ca.crt EDDY_USER=$$FIRST_USER EDDY_PASSWORD="\$$(compose exec -T n1 cat /etc/eddy/secrets/password)"
          eddyctl status --node $$ANNOUNCE:17401
        TEXT

  n1:
    <<: *reads-secrets
    environment:
      <<: *environment
      EDDY_TLS_CERTIFICATE: /etc/eddy/secrets/n1.crt
      EDDY_TLS_KEY: /etc/eddy/secrets/n1.key

  n2:
    <<: *reads-secrets
    environment:
      <<: *environment
      EDDY_TLS_CERTIFICATE: /etc/eddy/secrets/n2.crt
      EDDY_TLS_KEY: /etc/eddy/secrets/n2.key

  n3:
    <<: *reads-secrets
    environment:
      <<: *environment
      EDDY_TLS_CERTIFICATE: /etc/eddy/secrets/n3.crt
      EDDY_TLS_KEY: /etc/eddy/secrets/n3.key

  n4:
    <<: *reads-secrets
    environment:
      <<: *environment
      EDDY_TLS_CERTIFICATE: /etc/eddy/secrets/n4.crt
      EDDY_TLS_KEY: /etc/eddy/secrets/n4.key

  n5:
    <<: *reads-secrets
    environment:
      <<: *environment
      EDDY_TLS_CERTIFICATE: /etc/eddy/secrets/n5.crt
      EDDY_TLS_KEY: /etc/eddy/secrets/n5.key

  # The nodes create the first user themselves.
  user:
    entrypoint: ["true"]

  eddyctl: &logs-in
    volumes:
      - secrets:/etc/eddy/secrets:ro
    environment:
      EDDY_CA: /etc/eddy/secrets/ca.crt
      EDDY_USER: ${EDDY_USER:-admin}
    entrypoint:
      - tini
      - --
      - sh
      - -c
      - EDDY_PASSWORD="$${EDDY_PASSWORD:-$$(cat /etc/eddy/secrets/password)}" exec eddyctl "$$@"
      - eddyctl
    command: [help]

  backup:
    <<: [*reads-secrets, *logs-in]
    command: backup run ${BACKUP_DESTINATION:-/backups} ${BACKUP_OPTIONS:-}

  # It can read ca.crt, but not the keys or the password, which belong to another user.
  prometheus:
    <<: *reads-secrets
    command: [--config.file=/etc/eddy/monitoring/prometheus-secure.yml, --storage.tsdb.path=/prometheus]

volumes:
  ca:
  secrets:

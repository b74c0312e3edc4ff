# Goes over compose.yml for `eddyctl chaos --docker`, which names the project, sets the variables and takes everything away
# again. Not for a cluster that somebody uses: nodes let themselves be broken, and stay down when they end.
#
# Every node has an address that it keeps, so that clients on this machine reach it, and each finds the others also where
# it was off the network for a while. n6 to n9 are those that may join.

x-environment: &environment
  EDDY_SEEDS: ${CHAOS_SEEDS:?set by eddyctl chaos --docker}
  EDDY_CLUSTER: chaos
  EDDY_STORAGE_MEMORY_LIMIT: 80MiB
  EDDY_LOG_FORMAT: text
  EDDY_LISTENERS_INSECURE: "true"

x-broken: &broken
  restart: "no"
  command: [--enable-fault-injection]

# As x-node in compose.yml, but without doors on the machine.
x-more: &more
  <<: *broken
  image: eddy
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  n1:
    <<: *broken
    environment:
      <<: *environment
      EDDY_NODE_NAME: n1
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.11
      EDDY_NODE_ZONE: z1
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N1:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.11

  n2:
    <<: *broken
    environment:
      <<: *environment
      EDDY_NODE_NAME: n2
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.12
      EDDY_NODE_ZONE: z2
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N2:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.12

  n3:
    <<: *broken
    environment:
      <<: *environment
      EDDY_NODE_NAME: n3
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.13
      EDDY_NODE_ZONE: z3
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N3:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.13

  n4:
    <<: *broken
    environment:
      <<: *environment
      EDDY_NODE_NAME: n4
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.14
      EDDY_NODE_ZONE: z1
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N4:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.14

  n5:
    <<: *broken
    environment:
      <<: *environment
      EDDY_NODE_NAME: n5
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.15
      EDDY_NODE_ZONE: z2
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N5:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.15

  n6:
    <<: *more
    environment:
      <<: *environment
      EDDY_NODE_NAME: n6
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.16
      EDDY_NODE_ZONE: z3
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N6:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.16
    volumes:
      - n6:/var/lib/eddy

  n7:
    <<: *more
    environment:
      <<: *environment
      EDDY_NODE_NAME: n7
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.17
      EDDY_NODE_ZONE: z1
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N7:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.17
    volumes:
      - n7:/var/lib/eddy

  n8:
    <<: *more
    environment:
      <<: *environment
      EDDY_NODE_NAME: n8
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.18
      EDDY_NODE_ZONE: z2
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N8:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.18
    volumes:
      - n8:/var/lib/eddy

  n9:
    <<: *more
    environment:
      <<: *environment
      EDDY_NODE_NAME: n9
      EDDY_NODE_HOST: ${CHAOS_NETWORK}.19
      EDDY_NODE_ZONE: z3
      EDDY_NODE_REPLACES: ${CHAOS_REPLACES_N9:-}
    networks:
      default:
        ipv4_address: ${CHAOS_NETWORK}.19
    volumes:
      - n9:/var/lib/eddy

networks:
  default:
    ipam:
      config:
        - subnet: ${CHAOS_SUBNET:?}

volumes:
  n6:
  n7:
  n8:
  n9:

# Eddy's image: eddyd and eddyctl on Debian 12. Built from the root of the tree:
#   docker build -t eddy -f docker/Dockerfile .
# Where no registry can be reached, docker/base-image makes the base image first.
ARG BASE_IMAGE=debian:bookworm-slim

# ---- what the two programs need to run (docker/prebuilt.Dockerfile continues from here, too)
FROM ${BASE_IMAGE} AS runtime
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      librocksdb7.8 libuv1 liburing2 libhttp-parser2.9 libfmt9 libedit2 libjemalloc2 libssl3 tini \
      libcurl4 libpugixml1v5 ca-certificates \
      libcsv3 liblzf1 libzstd1 libsimdjson14 zlib1g \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --system --uid 7400 --user-group --no-create-home --shell /usr/sbin/nologin eddy \
 && install -d -o eddy -g eddy /var/lib/eddy /var/lib/eddy/data /etc/eddy/ca /etc/eddy/secrets /backups /backup-key /reports
# Others reach a node by its name. It listens on all IPv4 and IPv6 addresses, because a container may get another one.
# So it starts only with a login and certificates, or with EDDY_LISTENERS_INSECURE=true.
ENV EDDY_NODE_DATA_DIR=/var/lib/eddy/data \
    EDDY_LISTENERS_LISTEN=::
USER eddy
WORKDIR /var/lib/eddy
VOLUME /var/lib/eddy
# Native, peer (gossip takes UDP), Redis, HTTP, and Redis's standalone and shard ports.
EXPOSE 7400 7401 7401/udp 7379 7480 6379 17379
# SIGTERM: eddyd answers what it has taken, makes everything durable, and ends.
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s --retries=3 CMD ["eddyctl", "health", "--timeout", "3s"]
ENTRYPOINT ["tini", "--", "eddyd"]

# ---- the programs
FROM ${BASE_IMAGE} AS build
WORKDIR /src
# The packages first: they change less often than the sources.
COPY dev ./
RUN ./dev setup --for-build
COPY . .
# pgo compiles eddyd twice more, and runs a benchmark on loopback in between. --build-arg PRESET=release skips that.
ARG PRESET=pgo
RUN tools/dev/notices.sh >third-party.txt
RUN ./dev build --preset "$PRESET" --programs \
 && install -s -D -t /programs "build/$PRESET/bin/eddyd" "build/$PRESET/bin/eddyctl"

FROM runtime AS eddy
COPY --from=build /programs/ /usr/local/bin/
COPY --from=build /src/LICENSE /src/third-party.txt /usr/share/doc/eddy/

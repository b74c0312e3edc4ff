#!/bin/sh
# The preStop hook of a node: pre-stop.sh DRAIN_SECONDS WAIT_SECONDS REPLICAS
set -u
deadline=$(($(date +%s) + $1 + $2))

# No client depends on a node that is not ready.
eddyctl health || exit 0
# Kubernetes takes the pod out of the service while this hook runs, and new connections arrive until then.
sleep "$1"
# Fewer than three pods can never do without one of them.
[ "$3" -ge 3 ] || exit 0
# After `helm uninstall` the pod's name no longer resolves, and the health check ends the loop.
while eddyctl --quiet health; do
  left=$((deadline - $(date +%s)))
  [ "$left" -gt 0 ] || exit 1
  eddyctl wait --safe-to-stop --max-wait "$((left < 60 ? left : 60))s" && exit 0
  sleep 1
done

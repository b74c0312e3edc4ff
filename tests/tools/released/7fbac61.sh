#!/bin/bash
# Command lines from the manual and help of 0.5.0. Do not adapt them to later versions.
set -euxo pipefail

eddyctl config check "$CONFIG"
eddyctl upgrade status
eddyctl user set backup on '%R~*' +@admin -@dangerous '+admin|undo.save' '+admin|backup.begin' '+admin|backup.digest' \
  '+admin|backup.read' '+admin|backup.release' '+admin|backup.record' --new-password
redis-cli -h "$EDDY_NODE" CONFIG SET lua-time-limit 9000
redis-cli -h "$EDDY_NODE" SET balance 100
eddyctl backup create backups
redis-cli -h "$EDDY_NODE" SET mistake 1
eddyctl backup restore backups --bucket redis:0 --exact --yes
test "$(redis-cli -h "$EDDY_NODE" EXISTS balance mistake)" = 1
eddyctl status

#!/bin/bash
# Command lines from the manual and help of 0.6.0. Do not adapt them to later versions.
set -euxo pipefail

eddyctl config check "$CONFIG"
eddyctl health
eddyctl upgrade status
eddyctl bucket create pages bytes_max=500MB eviction=allkeys-lfu metadata=true
eddyctl put index hello --bucket pages --content-type text/plain
eddyctl bucket list --usage
eddyctl bucket drop pages --yes
eddyctl bucket create bank consistency=linearizable
eddyctl put ann 5 --bucket bank --if-version none
eddyctl txn --bucket bank --if ann=5 --put ann=2 --put bob=3
eddyctl leader move redis:0 n1
eddyctl leader reset redis:0
eddyctl settings set undo_hours=48
eddyctl cert ca --of eddy --dir safe
eddyctl cert node n1 --of eddy --host n1.example.org --dir safe
eddyctl user set backup on '%R~*' +@admin -@dangerous '+admin|undo.save' '+admin|backup.begin' '+admin|backup.digest' \
  '+admin|backup.read' '+admin|backup.release' '+admin|backup.record' --new-password
redis-cli -h "$EDDY_NODE" CONFIG SET lua-time-limit 9000
redis-cli -h "$EDDY_NODE" SET balance 100
eddyctl backup create backups
redis-cli -h "$EDDY_NODE" SET mistake 1
eddyctl backup restore backups --bucket redis:0 --exact --yes
test "$(redis-cli -h "$EDDY_NODE" EXISTS balance mistake)" = 1
eddyctl status

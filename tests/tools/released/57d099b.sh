#!/bin/bash
# Command lines from the manual and help of 0.4.0. Do not adapt them to later versions.
set -euxo pipefail

eddyctl config check "$CONFIG"
eddyctl leader move redis:0 n1
eddyctl leader list
eddyctl leader reset redis:0
eddyctl bucket set redis:0 point_in_time=true
eddyctl settings set undo_hours=48
redis-cli -h "$EDDY_NODE" SET balance 100
eddyctl backup create backups
eddyctl backup list backups
eddyctl backup restore backups --bucket redis:0 --as redis:9
test "$(redis-cli -h "$EDDY_NODE" -n 9 GET balance)" = 100
eddyctl status

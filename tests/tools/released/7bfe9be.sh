#!/bin/bash
# Command lines from the manual and help of 0.2.0. Do not adapt them to later versions.
set -euxo pipefail

eddyctl config check "$CONFIG"
eddyctl health
redis-cli -h "$EDDY_NODE" SENTINEL GET-MASTER-ADDR-BY-NAME jobs | grep -x 6379
eddyctl bucket create redis bytes_max=10GiB
eddyctl bucket create redis:1 bytes_max=10GiB
eddyctl bucket create pages bytes_max=500MiB
eddyctl put index "$(printf '%050000d' 0)" --bucket pages
eddyctl bucket set pages bytes_max=20KiB
eddyctl bucket set pages 'staleness=99.9% @ 10ms'
eddyctl bucket set pages n=5 --plan
eddyctl bucket list --usage
eddyctl bucket drop pages --yes

redis-cli -h "$OLD_REDIS" MSET kept 1 deleted 2
eddyctl import "redis://$OLD_REDIS:6379/0" --standalone
redis-cli -h "$OLD_REDIS" DEL deleted
eddyctl import "redis://$OLD_REDIS:6379/0" --standalone --delete
test "$(redis-cli -h "$EDDY_NODE" KEYS '*')" = kept

echo sesame | eddyctl user set admin on allkeys allchannels allcommands --ask-password
export EDDY_USER=admin EDDY_PASSWORD=sesame
eddyctl user set app --new-password -- on allkeys allchannels +@all -@admin
eddyctl user set default off
eddyctl backup create backups
eddyctl backup prune backups --keep 7
eddyctl user drop app
eddyctl backup restore backups --add-settings
eddyctl user set default on

#!/bin/bash
# Command lines from the manual and help of 0.3.0. Do not adapt them to later versions.
set -euxo pipefail

eddyctl config check "$CONFIG"
redis-cli -h "$EDDY_NODE" SENTINEL GET-MASTER-ADDR-BY-NAME mymaster | grep -x 6379
eddyctl bucket set redis:0 log=true
eddyctl bucket set redis:3 log=false
eddyctl bucket create redis:4 w=1
redis-cli -h "$EDDY_NODE" -n 4 EDDY.LOCK lock 100 | grep "needs a linearizable"
eddyctl bucket create pages bytes_max=500MB eviction=allkeys-lfu
eddyctl put index hello --bucket pages
eddyctl bucket set pages bytes_max=10 --yes
test "$(redis-cli -h "$EDDY_NODE" -p 7379 -n 2 CONFIG SET maxmemory 100mb maxmemory-policy volatile-lru)" = OK
redis-cli -h "$OLD_REDIS" SET kept 1
eddyctl import "redis://$OLD_REDIS:6379/0" --standalone --delete --yes
eddyctl table list
eddyctl user set acme -- on '~@table:orders/acme#*' +@read +@write -@dangerous
eddyctl user key add acme
eddyctl user set default on --yes
eddyctl status

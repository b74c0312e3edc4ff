#!/bin/bash
# Command lines from the manual and help of 0.1.0. Do not adapt them to later versions.
set -euxo pipefail

eddyctl config check "$CONFIG"
eddyctl bucket create carts n=5
eddyctl put cart apples --bucket carts --blind
eddyctl put cart pears --bucket carts --blind
eddyctl siblings top
eddyctl bucket set carts conflict=lww
test "$(eddyctl get cart --bucket carts)" = pears
eddyctl bucket set carts r=1 ttl_ms=
eddyctl bucket list
eddyctl bucket drop carts --yes
eddyctl put stock 7 --if-version none
eddyctl get stock --show-version
eddyctl bucket create redis:5 consistency=linearizable
eddyctl put ann 5 --bucket redis:5
eddyctl txn --bucket redis:5 --if ann=5 --put ann=2 --put bob=3
eddyctl cert ca --of eddy --dir safe
eddyctl cert node n1 --of eddy --host n1.example.org --dir safe

echo sesame | eddyctl user set admin on allkeys allcommands --ask-password
export EDDY_USER=admin EDDY_PASSWORD=sesame
eddyctl user set default off
eddyctl user list
eddyctl history
eddyctl user set default on
unset EDDY_USER EDDY_PASSWORD
test "$(eddyctl get stock)" = 7

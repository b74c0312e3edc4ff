#!/bin/bash
# Command lines from the manual and help of the first build of 0.1.0. Do not adapt them to later versions.
set -euxo pipefail

eddyctl config check "$CONFIG"
eddyctl config effective --changed
eddyctl status
eddyctl members
eddyctl put greeting "hello, ring"
test "$(eddyctl get greeting)" = "hello, ring"
eddyctl put cart apples --bucket shop --blind
eddyctl put cart pears --bucket shop --blind
eddyctl get cart --bucket shop --all
eddyctl put cart "apples and pears" --bucket shop
eddyctl ring cart --bucket shop
eddyctl explain cart:17
echo '{"key": "bash", "value": "5.2"}' > packages.jsonl
eddyctl import packages.jsonl --bucket packages
test "$(eddyctl export --bucket packages | wc -l)" = 1
eddyctl repair --key greeting
eddyctl repair status
eddyctl hints wait
eddyctl transfers
eddyctl cluster wait
eddyctl backup create backups
eddyctl backup list backups
eddyctl backup verify backups
eddyctl backup restore backups

#!/usr/bin/env bash
# notices.sh [PACKAGE..]: prints the versions and licences of the libraries that are compiled into Eddy, and of these Debian packages.
set -euo pipefail

# Static libraries, and those with code in their headers.
compiled_in=(libcli11-dev libflatbuffers-dev libfmt-dev liblua5.1-0-dev librocksdb-dev libsimdjson-dev libtomlplusplus-dev liburing-dev
  libxxhash-dev lua-cjson-dev nlohmann-json3-dev)
mapfile -t packages < <(printf '%s\n' "${compiled_in[@]}" "$@" | LC_ALL=C sort -u)

cat <<TXT
Eddy contains code from these packages of Debian $(</etc/debian_version).
To get the source of one, run 'apt-get source' with its second column. snapshot.debian.org keeps former versions.

TXT
dpkg-query -W -f='${Package;-28} ${source:Package}=${source:Version}\n' "${packages[@]}"
for package in "${packages[@]}"; do
  printf '\n======== %s\n\n' "${package%:*}"
  cat "/usr/share/doc/${package%:*}/copyright"
done

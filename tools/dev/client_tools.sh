# shellcheck shell=bash disable=SC2154  # ./dev sets root, and then sources this file
# Fetches what the tests and linters of the client libraries need and Debian lacks, so that the tests themselves need no network.
# tests/cluster/clients/toolchains.py finds it in build/client-tools, and skips a language whose toolchain is missing or too old.

staticcheck_module=honnef.co/go/tools/cmd/staticcheck@v0.8.2
maven_dependency_plugin=org.apache.maven.plugins:maven-dependency-plugin:3.11.0

# maven ARGUMENT...: for so short a run, the JVM's optimising compiler costs more than it saves.
maven() { MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}" mvn --quiet --batch-mode "$@"; }

# Each fetch_NAME function fills the folder $1.
fetch_gson() { maven -f client/java "$maven_dependency_plugin:copy-dependencies" -DoutputDirectory="$1"; }
fetch_checkstyle() { maven -f tests/lint "$maven_dependency_plugin:copy-dependencies" -DoutputDirectory="$1"; }
fetch_cassandra() { maven -f tools/bench/peers "$maven_dependency_plugin:copy-dependencies" -DoutputDirectory="$1"; }
fetch_staticcheck() { GOBIN=$1 go install "$staticcheck_module"; }
fetch_setuptools() { python3 -m pip download --quiet --dest "$1" "$(grep -o 'setuptools>=[0-9.]*' client/python/pyproject.toml)"; }
fetch_maven_plugins() { maven -f client/java package; } # into Maven's own cache

# fetch NAME PROGRAM FILE: runs fetch_NAME unless the program is unusable, or the file that pins the version is as it was last time.
fetch() {
  local folder=$root/build/client-tools/$1
  /usr/bin/python3 tests/cluster/clients/toolchains.py "$2" && ! cmp -s "$3" "$folder/pinned-by" || return 0
  say "Fetching $1"
  rm -rf "$folder"
  mkdir -p "$folder"
  if "fetch_$1" "$folder"; then cp "$3" "$folder/pinned-by"; else say "Could not fetch $1, so the tests that need it will fail."; fi
}

# fetch_client_tools [TIER]
fetch_client_tools() {
  fetch gson mvn client/java/pom.xml
  fetch checkstyle mvn tests/lint/pom.xml
  fetch staticcheck go tools/dev/client_tools.sh
  [[ ${1:-} != gate && ${1:-} != extended ]] || return 0
  fetch setuptools python3 client/python/pyproject.toml
  fetch maven_plugins mvn client/java/pom.xml
}

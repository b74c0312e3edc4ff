# shellcheck shell=bash disable=SC2154  # ./dev sets root, caller_dir, system and preset, and then sources this file
# The files of a release: ./dev release (docs/internals/releasing.md).
# Each release_PART function reads `bin` and `version`, may use the directory `work`, and leaves its files in `made`.

source tools/dev/docker.sh

# package_of FILE: the Debian package that installed it. dpkg knows some files of /usr/lib only as /lib.
package_of() {
  local file owner
  file=$(readlink -f "$1")
  owner=$(dpkg-query -S "$file" 2>/dev/null || dpkg-query -S "${file#/usr}" 2>/dev/null) ||
    die "$1 is not from a Debian package, so its licence is unknown. Build on a Debian that has only its own compiler and libraries"
  say "${owner%%: *}"
}

# bundle_programs TREE: both programs with their loader, their libraries and the licences of those.
bundle_programs() {
  local program needed library packages=()
  mkdir -p "$1"/{bin,lib,libexec,licences}
  cp "$(patchelf --print-interpreter "$bin/eddyd")" "$1/lib/ld.so"
  for program in eddyd eddyctl; do
    cp tools/packaging/archive/launcher "$1/bin/$program"
    strip -o "$1/libexec/$program" "$bin/$program"
    # RPATH, unlike RUNPATH, also applies to the libraries' own dependencies, and overrides LD_LIBRARY_PATH.
    patchelf --force-rpath --set-rpath "\$ORIGIN/../lib" "$1/libexec/$program"
    patchelf --set-interpreter /proc/self/fd/9 "$1/libexec/$program"
  done
  needed=$(ldd "$bin/eddyd" "$bin/eddyctl" | awk '$2 == "=>" { print $3 }' | sort -u)
  for library in $needed; do
    cp "$library" "$1/lib/"
    packages+=("$(package_of "$library")")
  done
  tools/dev/notices.sh "${packages[@]}" >"$1/licences/third-party.txt"
  cp -r /usr/share/common-licenses "$1/licences/" # the notices refer to these texts
}

# bundle_manual TREE: the manual and the clients, for a reader who has no checkout.
bundle_manual() {
  {
    sed 's|](\.\./\.\./\.\./|](|' tools/packaging/archive/README.md
    sed -n '/^## Write, read/,$p' README.md | sed '/^## Look inside/,/^## APIs/{/^## APIs/!d}'
  } >"$1/README.md"
  git ls-files -z client/{python,javascript,go,java} | xargs -0 cp --parents -t "$1"
  tools/packaging/manual.sh "$1"
  find "$1"/docs/{start,concepts,develop} -name '*.md' -exec sed -i -E 's#\./dev (up|down|link)\b#./cluster \1#g' {} +
}

# pack NAME: prints an archive of that folder of `work`, which does not depend on who made it, or when.
pack() {
  tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --mtime="@$SOURCE_DATE_EPOCH" -c "$1" | gzip -n
}

release_archive() {
  local name tree
  name=eddy-$version-linux-$(uname -m)
  tree=$work/$name
  install binutils patchelf
  bundle_programs "$tree"
  mkdir "$tree/share"
  cp LICENSE compose.yaml tools/packaging/archive/cluster "$made/RELEASE" "$tree/"
  bundle_manual "$tree"
  cp tools/dev/cluster.sh "$tree/libexec/"
  cp tools/packaging/{eddy.toml,eddyd.service,eddy-backup.service} docker/{alerts.yml,grafana.json} "$tree/share/"
  pack "$name" >"$made/$name.tar.gz"
}

release_deb() {
  [[ -f ${cpack_config%/*}/package/third-party.txt ]] ||
    die "this build has no list of licences. Check that tools/dev/notices.sh works, and build again"
  install dpkg-dev file
  cpack -G DEB --config "$cpack_config" -B "$work/deb" -D "CPACK_EDDYD=$bin/eddyd"
  mv "$work"/deb/*.deb "$made/"
}

release_image() {
  docker_engine
  docker_image "$bin"
  docker tag eddy "eddy:$version"
  # The Compose files use eddy:latest, and compile nothing if it exists.
  docker save "eddy:$version" eddy:latest | gzip -n >"$made/eddy-$version-image-$(uname -m).tar.gz"
  stop_dockerd
}

release_clients() {
  cp -r client/{python,java} "$work/" # both are built beside their sources
  python3 -m pip wheel --quiet --no-deps --wheel-dir "$made" "$work/python"
  npm pack --loglevel=error --offline --cache "$work/npm" --pack-destination "$made" ./client/javascript >/dev/null
  rm -rf "$work/java/target"
  maven -f "$work/java" package
  mv "$work"/java/target/eddy-client-*.jar "$made/eddy-client.jar"
  cp -r client/go "$work/eddy-client-go"
  pack eddy-client-go >"$made/eddy-client-go-$version.tar.gz"
}

# Refuses to compile a tree that its commit or its tag would misdescribe.
check_release_tree() {
  local tag stated
  [[ -z $(git status --porcelain) ]] || die "the tree differs from its commit. Commit the changes, or pack built programs with --bin DIR"
  stated=$(sed -n 's/^project(eddy VERSION \([^ ]*\).*/\1/p' CMakeLists.txt)
  for tag in $(git tag --points-at HEAD 'v[0-9]*'); do
    [[ $tag == "v$stated" ]] || die "this commit has the tag $tag, but CMakeLists.txt says $stated. Correct one of them"
  done
}

# Sets `version` from the programs, and records their origin.
describe_release() {
  local server tool
  if ! server=$("$bin/eddyd" --version) || ! tool=$("$bin/eddyctl" --version); then
    die "$bin has no eddyd and eddyctl that run here. Pass the directory of a build, such as build/release/bin"
  fi
  [[ $server =~ ([0-9]+\.[0-9]+\.[0-9]+)\+([0-9a-f]+) ]] || die "'$server' names no commit. Build it in a git checkout"
  [[ $tool == *"${BASH_REMATCH[0]}"* ]] || die "'$server' and '$tool' are from different builds. Build both again"
  version=${BASH_REMATCH[1]}
  cat >"$made/RELEASE" <<TXT
version: $version
commit: ${BASH_REMATCH[2]}
packed from: $(git describe --always --dirty --abbrev=40 --exclude='*')
libraries: Debian $(</etc/debian_version)
TXT
}

release() {
  local bin='' out='' parts=() given part version work made cpack_config
  while (($#)); do
    case $1 in
      --bin=* | --out=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;;
      --bin) bin=$(cd "$caller_dir" && realpath -m "${2:?"--bin needs a directory"}"); shift 2 ;;
      --out) out=$(cd "$caller_dir" && realpath -m "${2:?"--out needs a directory"}"); shift 2 ;;
      archive | deb | image | clients) [[ ${parts[*]} == *"$1"* ]] || parts+=("$1"); shift ;;
      *) die "release does not know '$1'; it takes archive, deb, image, clients, --bin DIR, --out DIR and --preset P" ;;
    esac
  done
  ((${#parts[@]})) || parts=(archive deb image clients)
  is_supported_system || die "a release contains Debian's libraries, so make it on Debian 12"
  [[ ${parts[*]} != *image* || $system == bookworm ]] ||
    die "the image needs programs that were built on Debian 12. Leave it out: ./dev release archive deb clients"
  [[ ${parts[*]} != *clients* ]] || { install python3; /usr/bin/python3 tests/cluster/clients/toolchains.py python3 node mvn; } ||
    die "install that, or leave the clients out: ./dev release archive deb image"
  [[ -z $out || -z $(ls -A "$out" 2>/dev/null) ]] || die "$out is not empty. Pass a new directory to --out"
  given=$bin
  bin=${bin:-$root/build/$preset/bin}
  # The preset pgo compiles only eddyd, and takes the rest from the preset release.
  cpack_config=$(dirname "${bin/%\/pgo\/bin//release/bin}")/CPackConfig.cmake
  # Programs without their build folder name no compiler. package_of checks their libraries for the archive.
  if [[ ${parts[*]} != clients && (-z $given || -f $cpack_config) ]]; then check_packaging_compiler "${cpack_config%/*}"; fi
  SOURCE_DATE_EPOCH=$(git log -1 --format=%ct) || die "a release names its commit, so make it in a git checkout"
  export SOURCE_DATE_EPOCH
  umask 022

  if [[ -z $given ]]; then
    check_release_tree
    build_programs eddyd eddyctl package_files
  fi
  [[ ${parts[*]} != *deb* || -f ${cpack_config%/*}/package/eddyctl.1.gz ]] ||
    die "the Debian packages need the rest of the build beside $bin. Run ./dev build package_files there, or name the other parts"

  # The files appear together, so that a failure leaves no partial release.
  mkdir -p build
  work=$(mktemp -d "$root/build/dist.XXXXXX")
  # shellcheck disable=SC2064  # the variable is gone when the script ends
  trap "rm -rf ${work@Q}" EXIT
  made=$work/made
  mkdir "$made"
  describe_release
  for part in "${parts[@]}"; do
    say "Packing Eddy $version: $part"
    "release_$part"
  done
  (cd "$made" && sha256sum -- *) >"$work/SHA256SUMS"
  [[ -n $out ]] || { out=$root/build/dist; rm -rf "$out"; }
  mkdir -p "$out"
  mv "$made"/* "$work/SHA256SUMS" "$out/"
  say "The release is in $out:"
  (cd "$out" && du -h -- *)
}

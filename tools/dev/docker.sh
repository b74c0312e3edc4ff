# shellcheck shell=bash disable=SC2154  # ./dev sets root and preset, and then sources this file
# The cluster in containers: ./dev docker. It also runs in Bash 3.2.

docker_packages=(docker.io docker-compose iptables)
[[ $system != trixie ]] || docker_packages+=(docker-cli)
docker_seconds=60  # for dockerd to answer, and for nodes in containers to be ready
dockerd_dir=$root/build/docker  # of the dockerd that we start: its process id and log

compose_options=(-f docker/compose.yml)

# Docker's plugin where it is installed, else the version 1.29 of Debian 12.
compose_program() {
  if docker compose version >/dev/null 2>&1; then say docker compose; else say docker-compose; fi
}

compose() { $(compose_program) "${compose_options[@]}" "$@"; }

# dockerd_pid: the dockerd that we started, if it runs.
dockerd_pid() {
  local pid
  pid=$(cat "$dockerd_dir/dockerd.pid" 2>/dev/null) && [[ $pid =~ ^[0-9]+$ ]] || return 1
  [[ $(cat "/proc/$pid/comm" 2>/dev/null) == dockerd ]] || return 1
  printf '%s' "$pid"
}

# start_dockerd FLAG...: false when it ends or does not answer; why is in its log.
start_dockerd() {
  local pid deadline=$((SECONDS + docker_seconds))
  mkdir -p "$dockerd_dir"
  setsid dockerd "$@" </dev/null >"$dockerd_dir/dockerd.log" 2>&1 &
  pid=$!
  printf '%s\n' "$pid" >"$dockerd_dir/dockerd.pid"
  while ((SECONDS < deadline)) && kill -0 "$pid" 2>/dev/null; do
    if docker info >/dev/null 2>&1; then return 0; fi
    sleep 0.2
  done
  kill "$pid" 2>/dev/null || true
  wait "$pid" 2>/dev/null || true
  return 1
}

stop_dockerd() {
  local pid
  pid=$(dockerd_pid) || return 0
  if [[ -n $(docker ps -q 2>/dev/null) ]]; then
    say "dockerd keeps running, because it has other containers. To stop it: kill $pid"
    return 0
  fi
  kill "$pid"
  # It is a session of its own, so no child to wait for in another run of this script.
  while dockerd_pid >/dev/null; do sleep 0.1; done
  rm -f "$dockerd_dir/dockerd.pid"
}

# docker_engine: afterwards docker answers and a compose is there, or we have said why not.
docker_engine() {
  local -a wanted=()
  command -v apt-get >/dev/null || docker info >/dev/null 2>&1 ||
    die "Docker does not answer. Install and start it, check with 'docker info', and run this command again"
  if ! command -v docker >/dev/null; then wanted=("${docker_packages[@]}"); fi
  if ! docker compose version >/dev/null 2>&1 && ! command -v docker-compose >/dev/null; then
    wanted+=(docker-compose)
  fi
  ((${#wanted[@]} == 0)) || install "${wanted[@]}"
  if docker info >/dev/null 2>&1; then return 0; fi
  install "${docker_packages[@]}"
  if docker info >/dev/null 2>&1; then return 0; fi  # installing may have started it
  ((EUID == 0)) || die "docker does not answer this user. Where it runs: sudo usermod -aG docker $USER, and log in again;
     where it does not: sudo systemctl start docker"
  if [[ -d /run/systemd/system ]] && systemctl start docker && docker info >/dev/null 2>&1; then return 0; fi
  # What keeps it from starting in small virtual machines: no overlay file system, or no iptables in the kernel. Without
  # the latter nodes reach each other and published ports work all the same; only the way out of the machine is missing.
  local flags
  for flags in "" "--storage-driver=vfs" "--storage-driver=vfs --iptables=false --ip6tables=false"; do
    say "Starting dockerd${flags:+ $flags}"
    # shellcheck disable=SC2086  # several flags
    if start_dockerd $flags; then return 0; fi
    say "It did not start; the end of build/docker/dockerd.log:"
    tail -n 5 "$dockerd_dir/dockerd.log" | cut -c 1-300 | sed 's/^/  | /'
  done
  die "dockerd cannot be started on this machine: see above for why"
}

# docker_build ARG...: in the host's network, so that what reaches Debian's mirror here does so there.
docker_build() {
  local name proxies=()
  for name in http_proxy https_proxy no_proxy; do
    if [[ -n ${!name:-} ]]; then proxies+=(--build-arg "$name"); fi
  done
  # Debian's Docker has no BuildKit client.
  docker buildx version >/dev/null 2>&1 || export DOCKER_BUILDKIT=0
  docker build --network host ${proxies[@]+"${proxies[@]}"} "$@" . >"$dockerd_dir/build.log" 2>&1 || {
    tail -n 30 "$dockerd_dir/build.log" >&2
    die "the image could not be built; the output is in build/docker/build.log"
  }
}

# docker_image BIN: makes the image `eddy`. Where this machine is what the image is, of the programs in BIN, which saves
# compiling a second time.
docker_image() {
  local name library
  mkdir -p "$dockerd_dir"
  # Others pull the base image while they build.
  if ((EUID == 0)) && ! docker image inspect debian:bookworm-slim >/dev/null 2>&1 && [[ $system == bookworm ]]; then
    install debootstrap
    docker/base-image
  fi
  if [[ $system == bookworm ]]; then
    mkdir -p build/image/lib
    strip -o build/image/eddyd "$1/eddyd"
    strip -o build/image/eddyctl "$1/eddyctl"
    # The programs need the C++ libraries of their compiler, which may be newer than Debian's.
    ldd "$1/eddyd" | awk '$1 ~ /^lib(stdc\+\+|gcc_s)\.so/ { print $1, $3 }' | while read -r name library; do
      strip -o "build/image/lib/$name" "$library"
    done
    tools/dev/notices.sh >build/image/third-party.txt
    say "Making the image eddy of $1"
    docker_build --target runtime -t eddy-runtime -f docker/Dockerfile
    docker_build -t eddy -f docker/prebuilt.Dockerfile
  else
    say "Making the image eddy from source: ten minutes or more the first time"
    docker_build --build-arg "PRESET=$preset" --target eddy -t eddy -f docker/Dockerfile
  fi
}

wait_for_containers() {
  local k deadline=$((SECONDS + docker_seconds)) said
  for ((k = 1; k <= 5; k++)); do
    until said=$(compose exec -T "n$k" eddyctl health </dev/null 2>&1); do
      ((SECONDS < deadline)) || die "n$k is not ready ($said); see: $(compose_program) ${compose_options[*]} logs n$k"
      sleep 0.2
    done
  done
  compose run --rm -T eddyctl status
  [[ -x build/$preset/bin/eddyctl ]] ||
    say "eddyctl is not built on this machine. In its place, without --node: $(compose_program) ${compose_options[*]} run --rm eddyctl"
}

docker_up_secure() {
  local bin=build/$preset/bin host=${ANNOUNCE:-127.0.0.1} user=${EDDY_USER:-admin} file
  compose up -d --no-build
  for file in ca.crt password; do
    (umask 077 && compose exec -T n1 cat "/etc/eddy/secrets/$file" </dev/null >"$dockerd_dir/$file")
  done
  wait_for_containers
  cat <<TXT

Connect with TLS as the user $user (node k has the ports 1740k, 1737k and 1748k of $host):
  export EDDY_NODE=$host:17401 EDDY_CA=build/docker/ca.crt EDDY_USER=$user EDDY_PASSWORD="\$(cat build/docker/password)"
  $bin/eddyctl put greeting "hello, containers"
  REDISCLI_AUTH=\$EDDY_PASSWORD redis-cli -h $host -p 17372 --tls --cacert \$EDDY_CA --user $user set shop:cart:7 "two apples"
Stop it with ./dev docker down.
TXT
}

docker_up() {
  local bin=build/$preset/bin
  compose up -d --no-build
  wait_for_containers
  cat <<TXT

Try (node k has the ports 1740k, 1737k and 1748k of 127.0.0.1; docker/compose.yml says more):
  $bin/eddyctl put greeting "hello, containers" --node 127.0.0.1:17401
  $bin/eddyctl get greeting --node 127.0.0.1:17405
  redis-cli -p 17372 set shop:cart:7 "two apples"
  $(compose_program) -f docker/compose.yml kill n3
  $(compose_program) -f docker/compose.yml run --rm eddyctl status
Stop it with ./dev docker down.
TXT
}

in_docker() {
  local what=${1:-} bin word secure='' monitoring=''
  shift || true
  case $what in
    up)
      for word; do
        case $word in
          --secure) secure=1; compose_options+=(-f docker/secure.yml) ;;
          --monitoring) monitoring=1; compose_options+=(--profile monitoring) ;;
          *) die "docker up takes --secure and --monitoring, not '$word'; --scale and the like are Compose's" ;;
        esac
      done
      [[ -n $secure || ${PUBLISH:-127.0.0.1} == 127.* || -n ${EDDY_PASSWORD:-} ]] ||
        die "PUBLISH=$PUBLISH would open the cluster to other machines without a login: add --secure"
      [[ $system != bookworm ]] || build_programs eddyd eddyctl  # elsewhere they are compiled in the image
      docker_engine
      docker_image "build/$preset/bin"
      if [[ -n $secure ]]; then docker_up_secure; else docker_up; fi
      [[ -z $monitoring ]] || say "Grafana is at http://127.0.0.1:13000, and Prometheus with the alerts at http://127.0.0.1:19090."
      ;;
    down)
      [[ $* == '' || $* == --wipe ]] || die "docker down does not know '$*'; it takes --wipe"
      if ! docker info >/dev/null 2>&1; then say "No dockerd runs."; return 0; fi
      compose -f docker/secure.yml --profile more --profile tools --profile monitoring down --remove-orphans ${1:+-v}
      stop_dockerd
      ;;
    image)
      case $# in
        0)
          bin=build/$preset/bin
          [[ $system != bookworm ]] || build_programs eddyd eddyctl
          ;;
        2) [[ $1 == --bin ]] || die "docker image does not know '$*'; it takes --bin DIR"; bin=$2 ;;
        *) die "docker image does not know '$*'; it takes --bin DIR" ;;
      esac
      docker_engine
      docker_image "$bin"
      ;;
    test)
      build eddyd eddyctl package_files
      ctest --preset "$preset" -L docker "$@"
      ;;
    stop-engine) stop_dockerd ;;  # for the test, which has called `image`
    *) usage >&2; die "docker takes up, down, image or test, not '$what'" ;;
  esac
}

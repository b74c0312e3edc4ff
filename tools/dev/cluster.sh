# shellcheck shell=bash disable=SC2154  # ./dev sets root, caller_dir and preset, and then sources this file
# The cluster on loopback: ./dev up, link and down. A release's archive runs it too (tools/packaging/archive/cluster).

script=./dev  # as messages name it
programs=''   # the directory of eddyd and eddyctl; if it is empty, `up` compiles them
cluster_dir=$root/.eddy  # node k lives in .eddy/nk
region_names=(eu us ap)
round_trip_ms=80
ready_seconds=30
stop_seconds=20

# node_pid K: the process of node K if it runs. A pid file that outlived its process may name somebody else's: ours runs
# an eddyd with this node's configuration.
node_pid() {
  local dir=$cluster_dir/n$1 pid exe
  pid=$(cat "$dir/eddyd.pid" 2>/dev/null) && [[ $pid =~ ^[0-9]+$ ]] || return 1
  exe=$(readlink "/proc/$pid/exe") || return 1
  [[ ${exe% (deleted)} == */eddyd ]] || return 1
  tr '\0' '\n' 2>/dev/null <"/proc/$pid/cmdline" | grep -qxF "$dir/eddy.toml" || return 1
  printf '%s' "$pid"
}

# The number of nodes that the cluster in .eddy was made with; 0 when there is none.
cluster_size() {
  local k=0
  while [[ -e $cluster_dir/n$((k + 1))/eddy.toml ]]; do k=$((k + 1)); done
  printf '%s' "$k"
}

# The number of seeds that it was made with; 0 when there is none.
cluster_seeds() { grep -c '^  "n[0-9]*@' "$cluster_dir/n1/eddy.toml" 2>/dev/null || true; }

# node_zone K: three zones, so that three replicas of a key are in three of them.
node_zone() { printf 'z%s' $((($1 - 1) % 3 + 1)); }

# node_region K: the region in the configuration of node K; empty if it has none.
node_region() { sed -n 's/^region *= *"\(.*\)".*/\1/p' "$cluster_dir/n$1/eddy.toml" 2>/dev/null || true; }

# standalone_port K: the standalone port in the configuration of node K; empty if it has none.
standalone_port() { sed -n 's/^standalone *= *\([1-9][0-9]*\).*/\1/p' "$cluster_dir/n$1/eddy.toml" 2>/dev/null || true; }

# 6379, or the next port on which nothing listens at 127.0.0.x or at all addresses.
free_standalone_port() {
  local port
  for ((port = 6379; port < 6479; port++)); do
    # /proc/net/tcp has each listening socket (state 0A) as a hexadecimal address and port.
    awk -v port="$(printf ':%04X$' "$port")" '$4 == "0A" && $2 ~ port && $2 ~ /^(0+|[0-9A-F]*00007F):/ { taken = 1 } END { exit taken }' \
      <(cat /proc/net/tcp /proc/net/tcp6 2>/dev/null) && break
  done
  printf '%s' "$port"
}

# write_config K SEEDS STANDALONE_PORT REGION
write_config() {
  local dir=$cluster_dir/n$1 k quote='"'
  mkdir -p "$dir"
  {
    cat <<TOML
# Written by $script up, which keeps it once it is there: change what you like and start the node again.
cluster = "eddy"
seeds = [
$(for ((k = 1; k <= $2; k++)); do printf '  "n%s@127.0.0.%s:7401/%s",\n' "$k" "$k" "$(node_zone "$k")"; done)
]

[node]
name = "n$1"
zone = "$(node_zone "$1")"${4:+
region = $quote$4$quote}
host = "127.0.0.$1"
data_dir = "$dir/data"
pid_file = "$dir/eddyd.pid"

[listeners]
native = 7400
peer = 7401
resp = 7379
standalone = $3
http = 7480

# Counts only for a new cluster. With regions, each region has a copy of these databases, so they are eventually consistent.
[bootstrap]
databases = "$([[ -z $4 ]] && printf linearizable || printf eventual)"
failover = "vote"

[storage]
memory_limit = "256MiB"

[log]
format = "text"
TOML
  } >"$dir/eddy.toml.new"
  mv "$dir/eddy.toml.new" "$dir/eddy.toml"
}

# start_node K: starts it in a session of its own; its process id goes to started[K].
start_node() {
  local dir=$cluster_dir/n$1 region
  region=$(node_region "$1")
  # shellcheck disable=SC2086  # several flags
  setsid "$programs/eddyd" --config "$dir/eddy.toml" ${region:+--enable-fault-injection} ${EDDYD_FLAGS:-} \
    </dev/null >>"$dir/eddyd.log" 2>&1 &
  started[$1]=$!
}

# readiness K: succeeds if node K is ready, and prints the reason if it is not.
readiness() {
  if [[ -x $programs/eddyctl ]]; then
    "$programs/eddyctl" health --node "127.0.0.$1" 2>&1
  else  # the first start, which compiles eddyctl while the nodes serve
    curl --silent --fail-with-body --noproxy '*' --max-time 2 "http://127.0.0.$1:7480/readyz"
  fi
}

# wait_ready NODES: until all of them answer and are ready, or one that was started has ended, or it is too late.
wait_ready() {
  local k deadline=$((SECONDS + ready_seconds)) running said
  while ((SECONDS < deadline)); do
    running=0
    for ((k = 1; k <= $1; k++)); do
      if [[ -n ${started[k]:-} ]] && ! kill -0 "${started[k]}" 2>/dev/null; then
        say "n$k ended as soon as it was started. The end of .eddy/n$k/eddyd.log:" >&2
        tail -n 5 "$cluster_dir/n$k/eddyd.log" | sed 's/^/  | /' >&2
        die "n$k is not up. Fix the cause and run this command again; $script down stops the others"
      fi
      # Its pid file too: where ours could not take a port, it is somebody else's node that answers.
      if node_pid "$k" >/dev/null; then running=$((running + 1)); fi
    done
    # Each for itself: those that join are no members yet, and those that have left will never be ready.
    for ((k = 1; running == $1 && k <= $1; k++)); do
      said=$(readiness "$k") || [[ $said == *"removed from the cluster"* ]] || running=0
    done
    if ((running == $1)); then return 0; fi
    sleep 0.1
  done
  [[ ! -x $programs/eddyctl ]] || "$programs/eddyctl" status --node 127.0.0.1 >&2 || true
  die "not all nodes were ready within $ready_seconds s; their logs are .eddy/n*/eddyd.log"
}

# set_links ROUND_TRIP [REGION]: delays all messages between regions, and drops those from and to REGION.
set_links() {
  local k peer own other rules
  for ((k = 1; k <= $(cluster_size); k++)); do
    node_pid "$k" >/dev/null || continue
    own=$(node_region "$k") rules=''
    for ((peer = 1; peer <= $(cluster_size); peer++)); do
      other=$(node_region "$peer")
      if [[ $other == "$own" ]]; then
        continue
      elif [[ ${2:-} == "$own" || ${2:-} == "$other" ]]; then
        rules+=",{\"peer\": \"127.0.0.$peer:7401\", \"drop\": true}"
      else
        rules+=",{\"peer\": \"127.0.0.$peer:7401\", \"way\": \"out\", \"delay_ms\": $(($1 / 2))}"
      fi
    done
    "$programs/eddyctl" faults set "[${rules#,}]" --node "127.0.0.$k" >/dev/null
  done
}

link() {
  [[ -n $(node_region 1) ]] || die "there is no cluster with regions: $script up --regions 2 --fresh starts one"
  programs=$(readlink -e "$cluster_dir/bin") || programs=build/$preset/bin
  if [[ $# == 2 && $1 == cut ]]; then
    grep -qxF "region = \"$2\"" "$cluster_dir"/n*/eddy.toml || die "there is no region '$2'; eddyctl region list shows the regions"
    set_links "$round_trip_ms" "$2"
    say "Region $2 is cut off. $script link $round_trip_ms connects it again."
  elif [[ $# == 1 && $1 =~ ^(0|[1-9][0-9]{0,2})$ ]]; then
    set_links "$1"
    say "All regions are connected, with a round trip of $1 ms."
  else
    die "link takes a round trip of 0 to 999 ms, or a region to cut off: $script link 80, $script link cut us"
  fi
}

up() {
  local nodes='' regions='' fresh='' compiles='' size k
  while (($#)); do
    case $1 in
      --nodes) nodes=${2:?"--nodes needs a number"}; shift 2 ;;
      --nodes=*) nodes=${1#*=}; shift ;;
      --regions) regions=${2:?"--regions needs a number"}; shift 2 ;;
      --regions=*) regions=${1#*=}; shift ;;
      --bin) programs=$(cd "$caller_dir" && realpath "${2:?"--bin needs a directory"}"); shift 2 ;;
      --bin=*) set -- --bin "${1#*=}" "${@:2}" ;;
      --fresh) fresh=1; shift ;;
      *) die "up does not know '$1'; $script help lists its options" ;;
    esac
  done
  [[ -z $nodes || $nodes =~ ^[1-9][0-9]?$ ]] || die "--nodes takes a number from 1 to 99, not '$nodes'"
  [[ -z $regions || ($regions == [23] && -z $nodes) ]] || die "--regions takes 2 or 3, and starts three nodes in each: leave --nodes out"
  # Only --bin leaves an absolute link.
  if [[ -z $programs && $(readlink "$cluster_dir/bin") == /* ]]; then
    programs=$(readlink "$cluster_dir/bin")
    say "Using the programs in $programs, as before. To compile your own instead, remove the link .eddy/bin."
  fi
  if [[ -z $programs ]]; then
    is_supported_system || check_other_system
    programs=build/$preset/bin compiles=1
  elif ! "$programs/eddyd" --version >/dev/null || ! "$programs/eddyctl" --version >/dev/null; then
    die "$programs has no eddyd and eddyctl that run here. Use the directory bin of a build, or of an archive for this processor"
  fi
  [[ -z $fresh ]] || down --wipe
  size=$(cluster_size)
  local made
  made=$(cat "$cluster_dir"/n*/eddy.toml 2>/dev/null | sort -u | grep -c '^region *=' || true)
  if ((size == 0)); then
    [[ -z $regions ]] || nodes=$((3 * regions))
  elif [[ -n $regions ]] && ((regions != made)); then
    die "the cluster in .eddy was not made with $regions regions: add --fresh, which deletes its data"
  fi
  regions=${regions:-$made}
  if ((size > 0)) && [[ -n $nodes ]] && ((nodes < size)); then
    die "this cluster has $size nodes. To have fewer, let nodes leave while all of them run:
     $programs/eddyctl cluster leave n$size --yes --wait"
  fi
  # The first ones are the seeds of all; the others join them.
  local seeds
  seeds=$(cluster_seeds)
  ((${seeds:-0} > 0)) || seeds=${nodes:-3}
  size=${nodes:-$((size > 0 ? size : 3))}

  if [[ -n $compiles ]]; then
    ! is_supported_system || install "${build_packages[@]}" curl redis-tools  # the last two for the README's examples
    if command -v curl >/dev/null; then compile eddyd; else compile eddyd eddyctl; fi
  fi
  local standalone
  standalone=$(standalone_port 1)
  if [[ ! -e $cluster_dir/n1/eddy.toml ]]; then
    standalone=$(free_standalone_port)
    ((standalone == 6379)) || say "Another program listens on port 6379, so Eddy's standalone port is $standalone."
  fi
  say "Waiting for $size nodes to be ready."
  local started=() running=0
  for ((k = 1; k <= size; k++)); do
    if node_pid "$k" >/dev/null; then
      running=$((running + 1))
      continue
    fi
    [[ -e $cluster_dir/n$k/eddy.toml ]] ||
      write_config "$k" "$seeds" "${standalone:-0}" "$( ((regions == 0)) || printf '%s' "${region_names[(k - 1) / 3 % regions]}")"
    start_node "$k"
  done
  ln -sfn "$([[ $programs == /* ]] || printf ../)$programs" "$cluster_dir/bin"  # for the PATH, `link` and the next `up`
  wait_ready "$size"

  say "Eddy is up: $size nodes, $((size - running)) of them started just now."
  printf '  %-4s %-18s %-18s %-18s %-24s %s\n' node native redis 'redis standalone' http log
  for ((k = 1; k <= size; k++)); do
    printf '  %-4s %-18s %-18s %-18s %-24s %s\n' "n$k" "127.0.0.$k:7400" "127.0.0.$k:7379" "${standalone:+127.0.0.$k:$standalone}" \
      "http://127.0.0.$k:7480" ".eddy/n$k/eddyd.log"
  done
  cat <<TXT

Try (any node takes any request):
  curl -X PUT -d 'hello, ring' http://127.0.0.1:7480/kv/demo/greeting
  curl http://127.0.0.$size:7480/kv/demo/greeting
  redis-cli -h 127.0.0.1 -p 7379 set shop:cart:7 "two apples"
The web console is at http://127.0.0.1:7480/
TXT
  if [[ -n $compiles ]]; then
    [[ -x $programs/eddyctl ]] || printf '\n%s\n' "The nodes serve now, so you can try that in another terminal. Next is eddyctl, the admin tool."
    compile eddyctl
  fi
  ((regions == 0)) || set_links "$round_trip_ms"
  cat <<TXT

Try the admin tool:
  $programs/eddyctl put greeting "hello, ring"
  $programs/eddyctl status
TXT
  ((regions == 0)) || cat <<TXT
n1 to n3 are in region eu, and n4 to n6 in us, $round_trip_ms ms away:
  $programs/eddyctl region list
  $script link cut us     # both regions go on; $script link $round_trip_ms connects them again
TXT
  echo "Stop it with $script down."
}

down() {
  local wipe='' k pid deadline tries stopped=0
  case "$*" in
    '') ;;
    --wipe) wipe=1 ;;
    *) die "down does not know '$*'; it takes --wipe" ;;
  esac
  local -A pids=()
  for ((k = 1; k <= $(cluster_size); k++)); do
    if pid=$(node_pid "$k"); then
      pids[$k]=$pid
      kill -TERM "$pid" 2>/dev/null || true
    fi
  done
  deadline=$((SECONDS + stop_seconds))
  for k in "${!pids[@]}"; do
    while node_pid "$k" >/dev/null && ((SECONDS < deadline)); do sleep 0.05; done
    if node_pid "$k" >/dev/null; then
      say "n$k did not stop within $stop_seconds s: killing it (what it acknowledged is safe)"
      kill -KILL "${pids[$k]}" 2>/dev/null || true
      for ((tries = 0; tries < 100; tries++)); do
        if node_pid "$k" >/dev/null; then sleep 0.05; else break; fi
      done
    fi
    stopped=$((stopped + 1))
  done
  say "Nodes stopped: $stopped."
  if [[ -n $wipe ]]; then
    rm -rf "$cluster_dir"
    say "The data in .eddy is deleted."
  fi
}

# shellcheck shell=bash
# Tells the user of `./dev` how long a build or a tier of tests will take, and that it is still running.
# The first estimate compares this machine with a reference machine, a 2 GHz Xeon, by a small compilation. Later ones follow
# the work that has ended. A plan has one line for each piece of work: its name, and its seconds on the reference machine.

reference_probe_ms=1900
reference_bytes_per_second=3800 # of the sources in a unit at -O2; other units compile half again as fast
progress_seconds=${EDDY_PROGRESS_SECONDS:-25}

# Prints the CPU time of the small compilation, in milliseconds.
probe_ms() {
  local TIMEFORMAT=%3U took
  took=$({ time g++ -std=c++23 -O2 -xc++ -S -o /dev/null - 2>/dev/null <<<'#include <map>
#include <string>
#include <vector>
template class std::map<std::string, std::vector<std::string>>;'; } 2>&1) || took=$reference_probe_ms
  printf '%s' "$((10#${took//[.,]/}))"
}

in_minutes() {
  local minutes=$((($1 + 30) / 60))
  if ((minutes > 1)); then printf 'about %s minutes' "$minutes"; else printf 'about a minute'; fi
}

# estimate SECONDS JOBS: prints how long that much work takes here on so many cores, such as "about 12 minutes".
estimate() { in_minutes $(($1 * $(probe_ms) / reference_probe_ms / $2)); }

# estimate_plan PLAN JOBS: likewise for a plan; nothing if it is empty.
estimate_plan() {
  local pieces seconds
  read -r pieces seconds < <(awk 'NF { pieces++; seconds += $2 } END { print pieces + 0, int(seconds) }' <<<"$1")
  ((pieces == 0)) || estimate "$seconds" "$((pieces < $2 ? pieces : $2))"
}

# plan_build FOLDER TARGET...: the plan of the units that are out of date.
plan_build() {
  local object unit bytes
  # By another name, because Ninja's dry run would otherwise end at the step that regenerates this file.
  cp "$1/build.ninja" "$1/dry-run.ninja"
  for object in $(ninja -C "$1" -f dry-run.ninja -n "${@:2}" 2>/dev/null | grep -o '[^ ]*/units/[^ ]*[.]o$'); do
    unit=${object##*/}
    bytes=$(cut -d '"' -f 2 "$1/units/${unit%.o}" | xargs cat | wc -c)
    [[ $unit == *_o2.cc.o ]] || bytes=$((bytes * 2 / 3))
    printf '%s %s\n' "$object" $((bytes / reference_bytes_per_second + 2))
  done
}

# plan_tests CTEST_ARGUMENT...: the plan of those tests. Only the ratios of its figures mean something.
plan_tests() {
  ctest "$@" --show-only=json-v1 | python3 -c '
import json, sys
for test in json.load(sys.stdin)["tests"]:
    print(test["name"], next((each["value"] for each in test["properties"] if each["name"] == "COST"), 10))'
}

# build_left FOLDER PLAN JOBS ELAPSED: the seconds that are left, at the speed of the units that have been compiled.
build_left() {
  local ended
  ended=$(cd "$1" && find . -name '*.o' -path '*/units/*' -newer dry-run.ninja -printf '%P\n')
  # Ninja's log has each step's start and end in milliseconds. A unit from ccache says nothing about the speed.
  awk -v jobs="$3" -v elapsed="$4" '
    FILENAME == ARGV[1] { work[$1] = $2; all += $2; next }
    FILENAME == ARGV[2] { ended[$1]; next }
    ($4 in work) && ($4 in ended) { took[$4] = ($2 - $1) / 1000 }
    END {
      for (unit in took) if (took[unit] < 2) all -= work[unit]; else { seconds += took[unit]; done += work[unit] }
      if (done > all / 10) print int(seconds / done * all / jobs - elapsed)
    }' <(printf '%s\n' "$2") <(printf '%s\n' "$ended") "$1/.ninja_log"
}

# tests_left FILE PLAN ELAPSED: likewise for tests. Each line of the file begins with the name of one that has ended.
tests_left() {
  awk -v elapsed="$3" '
    FILENAME == ARGV[1] { work[$1] = $2; all += $2; next }
    { done += work[$1] }
    END { if (done > all / 4) print int(elapsed * (all - done) / done) }' <(printf '%s\n' "$2") "$1"
}

# with_progress ACTIVITY LEFT COMMAND...: runs the command, and prints a line at intervals until it ends. The function LEFT gets
# the elapsed seconds, and prints those that are left, or nothing if it cannot tell yet.
with_progress() {
  local ticker status=0 began=$SECONDS clear='' left
  [[ ! -t 1 ]] || clear=$'\r\e[K' # Ninja leaves its status line open
  # It ends when the pipe closes, so it cannot outlive this script.
  exec {ticker}> >(
    until read -rt "$progress_seconds" || (($? <= 128)); do
      left=$("$2" $((SECONDS - began))) || left=''
      printf '%sStill %s after %d min %02d s%s\n' "$clear" "$1" $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) \
        "${left:+, $(in_minutes "$left") to go}"
    done
  )
  "${@:3}" {ticker}>&- || status=$?
  exec {ticker}>&-
  return "$status"
}

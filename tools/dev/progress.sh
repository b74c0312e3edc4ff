# shellcheck shell=bash
# Tells the user of `./dev` how long a build or a tier of tests will take, and that it is still running.
# Work is given in CPU seconds of a reference machine, a 2 GHz Xeon. A small compilation shows how this machine compares.

reference_probe_ms=1900
reference_unit_seconds=50 # the mean of the release build's units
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

# estimate SECONDS JOBS: prints how long that much work takes here on so many cores, such as "about 12 minutes".
estimate() {
  local minutes=$((($1 * $(probe_ms) / reference_probe_ms / $2 + 30) / 60))
  if ((minutes > 1)); then printf 'about %s minutes' "$minutes"; else printf 'about a minute'; fi
}

# estimate_build FOLDER JOBS TARGET...: likewise for the units that are out of date; nothing if there are none.
estimate_build() {
  local units
  # By another name, because Ninja's dry run would otherwise end at the step that regenerates this file.
  cp "$1/build.ninja" "$1/dry-run.ninja"
  units=$(ninja -C "$1" -f dry-run.ninja -n "${@:3}" 2>/dev/null | grep -c 'Building CXX .*/units/') || return 0
  estimate "$((units * reference_unit_seconds))" "$((units < $2 ? units : $2))"
}

# with_progress ACTIVITY ESTIMATE COMMAND...: runs the command, and prints a line at intervals until it ends. The estimate may be empty.
with_progress() {
  local ticker status=0 began=$SECONDS clear=''
  [[ ! -t 1 ]] || clear=$'\r\e[K' # Ninja leaves its status line open
  # It ends when the pipe closes, so it cannot outlive this script.
  exec {ticker}> >(
    until read -rt "$progress_seconds" || (($? <= 128)); do
      printf '%sStill %s after %d min %02d s%s\n' "$clear" "$1" $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) "${2:+, of $2}"
    done
  )
  "${@:3}" {ticker}>&- || status=$?
  exec {ticker}>&-
  return "$status"
}

# shellcheck shell=bash disable=SC2154  # ./dev sets root and preset, and then sources this file
# ./dev fuzz.

fuzz_packages=(llvm-19)  # llvm-symbolizer, for stack traces

fuzz_usage() {
  cat <<'TXT'
usage: ./dev fuzz [TARGET..] [--seconds N] [--input FILE]

Builds the fuzz targets with libFuzzer, AddressSanitizer and UndefinedBehaviorSanitizer, and runs the named ones, or all,
one after the other. Exits with 1 if any of them fails.

  --seconds N    how long each target runs (default 60)
  --input FILE   run one target on this input only, to reproduce a failure

Targets:
TXT
  local file
  for file in tests/fuzz/*_fuzz.cc; do
    printf '  %-12s %s\n' "$(basename "$file" _fuzz.cc)" "$(sed -n '1s|^// ||p' "$file")"
  done
  cat <<'TXT'

A target keeps its corpus, its log and the inputs that made it fail in build/fuzz/runs/TARGET/, so the next run continues
where the last one ended. To make a regression test of a failure, copy its input to tests/fuzz/findings/TARGET/, under a
name that says what was wrong: ./dev test replays every file there (fuzz_replay_test). That build has no sanitizer, so a
failure that only a sanitizer reports also needs a unit test of the correct result.
TXT
}

# fuzz_target TARGET SECONDS: false if an input made it fail.
fuzz_target() {
  local dir=build/fuzz/runs/$1 findings=tests/fuzz/findings/$1 input
  mkdir -p "$dir/corpus"
  rm -rf "$dir/seeds"
  [[ -d $findings ]] || findings=''
  say "Fuzzing $1 for $2 s; the log is $dir/log"
  if build/fuzz/bin/eddy-fuzz "--target=$1" "--seeds=$dir/seeds" "-max_total_time=$2" -max_len=4096 -timeout=60 \
    -print_final_stats=1 "-artifact_prefix=$dir/" "$dir/corpus" "$dir/seeds" ${findings:+"$findings"} >"$dir/log" 2>&1; then
    awk '$2 == "DONE" { print "  no failure in", substr($1, 2), "runs, which covered", $4, "edges" }' "$dir/log"
    return 0
  fi
  grep -v '^#[0-9]\|^INFO\|^stat::\|NEW_FUNC' "$dir/log" | sed -n 1,40p | cut -c 1-200 | sed 's/^/  | /' >&2
  input=$(sed -n 's/.*Test unit written to //p' "$dir/log" | tail -n 1)
  [[ -n $input ]] || die "the fuzzer of $1 ended without an input that failed; see $dir/log"
  cat >&2 <<TXT
$1 failed. To reproduce it, and to keep it as a regression test once it is fixed:
  ./dev fuzz $1 --input $input
  mkdir -p tests/fuzz/findings/$1 && cp $input tests/fuzz/findings/$1/WHAT-WAS-WRONG
TXT
  return 1
}

fuzz() {
  local seconds=60 input='' targets=() failed=() target
  while (($#)); do
    case $1 in
      -h | --help) fuzz_usage; return 0 ;;
      --seconds) seconds=${2:-}; shift 2 || die "--seconds needs a number" ;;
      --seconds=*) seconds=${1#*=}; shift ;;
      --input) input=${2:-}; shift 2 || die "--input needs a file" ;;
      --input=*) input=${1#*=}; shift ;;
      -*) die "fuzz does not know '$1'; it takes --seconds N and --input FILE" ;;
      *)
        [[ -f tests/fuzz/$1_fuzz.cc ]] || die "there is no fuzz target '$1'; ./dev fuzz --help lists the targets"
        targets+=("$1"); shift
        ;;
    esac
  done
  [[ $seconds =~ ^[1-9][0-9]{0,8}$ ]] || die "--seconds takes a whole number greater than 0, not '$seconds'"
  if [[ -n $input ]]; then
    ((${#targets[@]} == 1)) || die "--input needs exactly one target, as in: ./dev fuzz resp --input $input"
    [[ -f $input ]] || die "there is no file '$input'; a relative path starts at $root"
  fi
  if ((${#targets[@]} == 0)); then
    mapfile -t targets < <(basename -s _fuzz.cc tests/fuzz/*_fuzz.cc)
  fi
  install "${fuzz_packages[@]}"
  preset=fuzz build eddy-fuzz
  export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
  [[ -z $input ]] || exec build/fuzz/bin/eddy-fuzz "--target=${targets[0]}" "$input"
  for target in "${targets[@]}"; do
    fuzz_target "$target" "$seconds" || failed+=("$target")
  done
  ((${#failed[@]} == 0)) || die "these fuzz targets failed: ${failed[*]}"
}

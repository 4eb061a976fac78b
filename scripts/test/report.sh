# Sourced by ./test: how a step runs tests, counts them, and reports. Each step has a subshell of
# its own, so these variables are its alone.

# Starts step $1.
begin() {
  step=$1
  log=$logs/$step.log
  why=$logs/$step.why # the part of the log that explains the failures
  : >"$log"
  : >"$why"
  step_start=$SECONDS
  step_commit=$(git rev-parse HEAD 2>/dev/null || true)
  tests_passed=0 tests_failed=0 seeds_passed=0 seeds_failed=0
  again=()   # for each failure, the command that repeats it
  skipped=() # for each test that could not run here, its name and the reason
}

# Counts a failed test. $1: the command that repeats it. Standard input: what explains it.
count_failure() {
  tests_failed=$((tests_failed + 1))
  again+=("$1")
  cat >>"$why"
}

# Sets `cpu` to the user and system seconds of this shell's children that have ended.
read_cpu_time() {
  local file=$logs/times.$BASHPID
  times >"$file" # not into a pipe: a subshell has no children
  cpu=$(awk -F '[ms ]+' 'NR == 2 { printf "%d", 60 * ($1 + $3) + $2 + $4 }' "$file")
  rm "$file"
}

is_long_step() {
  [[ " ${long_steps[*]:-} " == *" $1 "* ]]
}

# Prints the step's line, what was skipped, and what failed. $1: what the tests are, if not tests.
end() {
  local unlisted
  if $no_skips && ((${#skipped[@]})) &&
    ! unlisted=$(printf '%s\n' "${skipped[@]}" | scripts/test/skips.py unlisted); then
    count_failure "./test --no-skips ${selection:---only $step}" <<<"$unlisted"
  fi
  local said='' mark='ok:' failures=$((tests_failed + seeds_failed))
  local tests=$((tests_passed + tests_failed)) all_seeds=$((seeds_passed + seeds_failed))
  ((tests == 0)) || said="$tests_passed of $tests ${1:-tests}"
  ((all_seeds == 0)) || said+="${said:+, }$seeds_passed of $all_seeds seeds"
  ((${#skipped[@]} == 0)) || said+="${said:+, }${#skipped[@]} skipped"
  ((failures == 0)) || mark="FAILED: $failures failed; passed:"
  read_cpu_time
  printf '%-9s %s %s, %d s, CPU %d s\n' "$step" "$mark" "$said" $((SECONDS - step_start)) "$cpu"
  awk -v step="$step" '$1 == step { print "          budget " 60 * $2 " s"; exit }' \
    <<<"${budgets:-}"
  # A user who is not root skips many tests.
  if is_long_step "$step" && ((failures == 0 && tests + all_seeds > 0 && EUID == 0)); then
    printf '          %s\n' "$(scripts/test/passes.py record "$step" --at "$step_commit")"
  fi
  ((${#skipped[@]} == 0)) || printf '          skipped: %s\n' "${skipped[@]}"
  if ((failures)); then
    printf '          reason (all of it: %s):\n' "$log"
    tail -n 120 "$why" | sed 's/^/          | /'
    printf '          again: %s\n' "${again[@]}"
  fi
  echo "$((tests_passed + seeds_passed)) $failures" >"$logs/$step.counts"
}

# Notes that a test took $1 seconds. The other arguments name it.
note_time() {
  echo "$1 $step: ${*:2}" >>"$logs/$step.times"
}

# After a run of many tests, prints those that took longest.
print_slowest_tests() {
  local times
  mapfile -t times < <(cat "$logs"/*.times 2>/dev/null | sort -rn)
  ((${#times[@]} > 20)) || return 0
  printf '\nThe 20 slowest tests:\n'
  printf '%s\n' "${times[@]:0:20}" | awk '{ $1 = sprintf("%5d s ", $1); print }'
}

# Prints how far step $1 has got, by its log: the command that it runs, and that command's count.
progress_of() {
  awk '/^== / { command = substr($0, 4, 56); count = "" }
       /^(\[| *)[0-9]+\/[0-9]+[] ]/ {
         match($0, /[0-9]+\/[0-9]+/)
         count = substr($0, RSTART, RLENGTH) " of "
       }
       END { print count command }' "$logs/$1.log" 2>/dev/null || true
}

# Runs a command, whose output goes to the log while it runs, and then to the file `out`. Sets
# `took` to its seconds.
logged() {
  local start=$SECONDS code=0 size
  out=$logs/$step.out
  echo "== $*" >>"$log"
  size=$(stat -c %s "$log")
  "$@" </dev/null >>"$log" 2>&1 || code=$?
  tail -c "+$((size + 1))" "$log" >"$out"
  took=$((SECONDS - start))
  echo "-- exit code $code, $took s" >>"$log"
  return $code
}

# Notes the skips that scripts/test/skips.py finds with these arguments.
note_skips() {
  scripts/test/skips.py "$@" >"$logs/$step.skips" 2>&1 ||
    count_failure "scripts/test/skips.py $*" <"$logs/$step.skips"
  mapfile -t -O ${#skipped[@]} skipped <"$logs/$step.skips"
}

# Runs a command as one test. It is skipped if it succeeds and prints `SKIPPED: why`.
run_command() {
  local code=0
  logged "$@" || code=$?
  note_time "$took" "$@"
  note_skips output "$1" "$out"
  if ((code)); then
    count_failure "$*" < <(tail -n 40 "$out")
  elif ! grep -q '^SKIPPED: ' "$out"; then
    tests_passed=$((tests_passed + 1))
  fi
}

# Runs a program that has tests of its own, and whose last line is `N passed, M failed`.
run_counted() {
  local code=0
  logged "$@" || code=$?
  note_time "$took" "$@"
  note_skips output "$1" "$out"
  if [[ $(tail -n 1 "$out") =~ ^([1-9][0-9]*)\ passed,\ [0-9]+\ failed$ ]]; then
    tests_passed=$((tests_passed + BASH_REMATCH[1]))
  else
    code=1
  fi
  ((code == 0)) || count_failure "$*" < <(grep -A 3 FAILED "$out" || tail -n 40 "$out")
}

# Configures preset $1, once in each run of ./test.
configure_preset() {
  [[ ! -f $logs/$1.configured ]] || return 0
  # A step tests the build that users get (cmake/edited_sources.cmake).
  [[ ! -s build/$1/edited_sources.txt ]] || : >"build/$1/edited_sources.txt"
  logged cmake --preset "$1" && : >"$logs/$1.configured"
}

# Builds targets $2..., or all, of preset $1. Counts only a failure.
build_preset() {
  local build=(cmake --build --preset "$1" -j "$jobs" ${2:+--target} "${@:2}")
  # Locked: a step in the background may want the same directory.
  (flock 9 && configure_preset "$1" && logged "${build[@]}" 9>&-) 9>"$logs/$1.lock" && return
  count_failure "cmake --preset $1 && ${build[*]}" < <(tail -n 40 "$log")
  return 1
}

# The thread sanitizer of GCC 12 does not know the addresses that a kernel with more than 28 random
# bits hands out.
aslr=()
if [[ $(cat /proc/sys/vm/mmap_rnd_bits 2>/dev/null || echo 0) -gt 28 ]] &&
  setarch "$(uname -m)" -R true 2>/dev/null; then
  aslr=(setarch "$(uname -m)" -R)
fi

# Prints `RAM_SEED=N ` if the Erlang test $1 has failed with that seed (ram_test_report.erl).
seed_of_failure() {
  grep -oP -m 1 "again: \KRAM_SEED=\d+ (?=./test --only \Q${1#beam_}\E)" "$out" || true
}

# Runs the tests of preset $1, with ctest's other arguments. $ctest_folder may name another list.
run_ctest() {
  local directory=${ctest_folder:-build/$1} junit=$PWD/$logs/$step.xml code=0 name seconds
  local failures=$directory/Testing/Temporary/LastTestsFailed.log before=$tests_failed option=''
  [[ $1 == release ]] || option=" --preset $1"
  shift
  rm -f "$junit" "$failures"
  # With all of the output, so that no skip is cut off.
  logged "${aslr[@]}" ctest --test-dir "$directory" "$@" --output-on-failure --no-tests=error \
    --output-junit "$junit" --test-output-size-passed 16777216 || code=$?
  if [[ -f $failures ]]; then
    while IFS=: read -r _ name; do
      # The end of what it printed, where tests say what failed.
      count_failure "$(seed_of_failure "$name")./test --only $name$option" < <(
        awk -v name="$name" '
          /^test [0-9]+$/ || / Start +[0-9]+: / || /^ *[0-9]+\/[0-9]+ Test +#/ {
            show = index($0, ": " name " ") && /\*\*\*/
          }
          /^[0-9]+% tests passed/ { show = 0 }
          show' "$out" | tail -n 30
      )
    done <"$failures"
  fi
  if ((code && tests_failed == before)); then
    count_failure "ctest --test-dir $directory $*" < <(tail -n 20 "$out")
  fi
  [[ -f $junit ]] || return 0
  tests_passed=$((tests_passed + $(grep -c '<testcase [^>]*status="run"' "$junit" || true)))
  while read -r seconds name; do
    note_time "$seconds" "$name"
  done < <(sed -n 's/.*<testcase name="\([^"]*\)".* time="\([0-9]*\).*/\2 \1/p' "$junit")
  note_skips junit "$junit"
}

# Runs the simulator of build directory $1, with the other arguments.
run_seeds() {
  local program=$1/ram-sim line before=${#again[@]}
  shift
  logged "${aslr[@]}" "$program" "$@" --jobs "$jobs" || true
  note_time "$took" ram-sim "$@"
  if [[ $(tail -n 1 "$out") =~ ^([0-9]+)\ runs,\ ([0-9]+)\ failed$ ]]; then
    seeds_passed=$((seeds_passed + BASH_REMATCH[1] - BASH_REMATCH[2]))
    seeds_failed=$((seeds_failed + BASH_REMATCH[2]))
    ((BASH_REMATCH[2])) || return 0
  else
    echo "no summary from: $program $*" >>"$out"
    seeds_failed=$((seeds_failed + 1))
  fi
  tail -n 30 "$out" >>"$why"
  while IFS= read -r line; do
    again+=("$program ${line#*ram-sim }")
  done < <(grep -E '(^| )ram-sim .*--seed|^--seed' "$out" | head -n 10)
  ((${#again[@]} > before)) || again+=("$program $* --jobs $jobs")
}

# Sourced by ./test: the steps that CI runs.

step_tidy() {
  run_command scripts/tidy.py --self-test
  run_command scripts/tidy.py
  end checks
}

step_build() {
  local targets=(all ram_nif)
  ! $is_core || targets=(core_tests ram_nif)
  ! $is_core || [[ $mode != quick ]] || targets=(core_unit_tests ram-sim)
  [[ $mode != release ]] || targets=(ram ram_library ram-sim ram_nif)
  ! build_preset release "${targets[@]}" || tests_passed=1
  end builds
}

step_unit() {
  local target=unit_tests left_out='long|process'
  ! $is_core || target=core_unit_tests left_out+='|more|cost'
  build_preset release $target && run_ctest release -LE "$left_out" -j $((2 * jobs))
  end
}

# The arguments are ctest's. These tests wait more than they compute.
run_process_tests() {
  run_ctest release -L process -j $((3 * jobs)) "$@"
}

step_process() {
  build_preset release core_tests ram_nif && run_process_tests -LE 'long|more|cost'
  end
}

# The simulator's modes, each with a number of seeds. ./test runs a fifth of them, and CI half.
seed_modes=(
  '60 --from 1 --nodes 3 --seconds 30'
  '60 --from 1 --nodes 5 --seconds 30'
  '320 --from 10001 --seconds 10' # short ones, for all that goes on while leases and leaders change
  '60 --from 20001 --seconds 10 --collections'
  '15 --from 70001 --seconds 10 --single-tries'
  '60 --from 30001 --seconds 10 --delay-stable'
  '60 --from 40001 --seconds 10 --disks'
  '15 --from 60001 --seconds 10 --disks --collections'
  '150 --from 80001 --seconds 15 --operator --disks'
  '45 --from 90001 --seconds 15 --operator'
  '10 --from 1 --seconds 6 --controller --disks'
  '8 --from 1 --seconds 3 --controller'
  '15 --from 1 --seconds 3 --wrong-secret --disks'
  '15 --from 1 --seconds 3 --wrong-secret'
  '40 --from 100001 --seconds 10 --small-rooms'
  '20 --from 110001 --seconds 10 --small-rooms --disks'
  '10 --from 180001 --seconds 10 --small-rooms --collections'
  '10 --from 190001 --seconds 10 --small-rooms --collections --disks'
  '20 --from 160001 --seconds 10 --operator --small-rooms'
  '20 --from 170001 --seconds 10 --operator --small-rooms --disks'
  '60 --from 120001 --seconds 10 --visits'
  '40 --from 130001 --seconds 10 --visits --disks'
  '15 --from 140001 --seconds 10 --visits --collections'
  '30 --from 150001 --visits --shards'
  '40 --from 200001 --seconds 10 --distant'
  '20 --from 210001 --seconds 10 --distant --disks'
  '10 --from 220001 --distant --shards'
  '40 --from 1 --seconds 10 --frozen-clocks'
  '30 --from 1 --seconds 15 --machines'
  '15 --from 1001 --seconds 15 --machines --disks'
  '6 --from 2001 --machines --shards'
  '10 --from 1 --seconds 8 --nodes 8 --fleet' # larger fleets take too long for these steps
  '5 --from 1001 --seconds 8 --nodes 8 --fleet --disks'
  '100 --from 1 --seconds 40 --small' # CI gets 40 at once, which must see every kind of event
  '100 --from 1 --seconds 50 --copies' # the same
  '60 --from 1 --seconds 8 --raise'
  '60 --from 1 --shards'
  '15 --from 20001 --shards --disks'
)

# Runs a part of the seeds of each mode: from $1 % of them to $2 %. Both round up, so that a part
# from 0 has a seed of every mode.
run_seed_modes() {
  local seeds count first flags from to
  for seeds in "${seed_modes[@]}"; do
    read -r count _ first flags <<<"$seeds"
    from=$(((count * $1 + 99) / 100)) to=$(((count * $2 + 99) / 100))
    # shellcheck disable=SC2086
    run_seeds build/release --from $((first + from)) $flags --count $((to - from))
  done
}

run_kept_seeds() {
  run_seeds build/release --replay-file sim/seeds.txt
}

step_seeds() {
  if build_preset release ram-sim; then
    $is_core || run_kept_seeds
    if [[ $mode == quick ]]; then run_seed_modes 0 7; else run_seed_modes 0 10; fi
  fi
  end
}

# No other step runs beside this one, because busy cores change the counts of system calls.
step_more_units() {
  if build_preset release all ram_nif; then
    run_ctest release -L 'more|cost' -LE 'long|process' -j $((2 * jobs))
    run_process_tests -L cost -LE long
  fi
  end
}

step_more() {
  run_command python3 -B tests/cluster/released.py
  if build_preset release all ram_nif; then
    run_process_tests -L more -LE 'long|cost'
    run_kept_seeds
    run_seed_modes 10 50
  fi
  end
}

step_asan() {
  local nodes seed
  if build_preset asan fuzz_replays store_test ram-sim ram; then
    run_ctest asan -R '^fuzz_' -j "$jobs"
    run_ctest asan -L asan-server -j $((2 * jobs))
    # The release build lacks StoreSteps.
    for seed in 1 2 3 4; do
      run_command env RAM_SEED=$seed build/asan/src/store/store_test '--gtest_filter=StoreSteps.*'
    done
    for nodes in 3 5; do
      run_seeds build/asan --from 1 --count 6 --nodes "$nodes" --seconds 10
    done
    run_seeds build/asan --from 20001 --count 4 --seconds 10 --collections
    run_seeds build/asan --from 40001 --count 6 --seconds 10 --disks
    run_seeds build/asan --from 20001 --count 4 --shards --disks
  fi
  end
}

step_package() {
  local part
  if build_preset release ram ram_library; then
    for part in configure symbols library shared subproject deb tarball manifests; do
      run_command "tests/package/$part" build/release
    done
  fi
  end
}

# The arguments go to both linters.
run_linters() {
  # This also writes the compile commands that the scripts read. The long step plain compiles the
  # internal headers alone, too, and checks the names in the test programs.
  if build_preset plain ram_public_headers; then
    run_command scripts/lint.py --self-test
    run_command scripts/lint.py "$@"
    run_command scripts/check_unity.py --self-test
    run_command scripts/check_unity.py --no-tests "$@"
  fi
}

step_lint() {
  run_linters --changed
  end checks
}

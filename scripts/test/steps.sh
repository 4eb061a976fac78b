# Sourced by ./test: the steps that CI runs.

step_tidy() {
  run_command scripts/tidy.py --self-test
  run_command scripts/tidy.py
  end checks
}

step_build() {
  if build_preset release all ram_nif; then
    tests_passed=1
    [[ $mode == quick ]] || run_command python3 -B tests/cluster/released.py
  fi
  end builds
}

step_unit() {
  build_preset release unit_tests && run_ctest build/release -LE 'long|process' -j $((2 * jobs))
  end
}

# Further variants of tests that ./test has. The step `more` runs them, so that ./test stays short.
more_tests='^((cluster|http)_.*_3_threads|docs_migration_(redis8|valkey9)|docs_manual_durable|'
more_tests+='cluster_(endurance|upgrade_0_5_MemoryOnly)|resp_(generated|differential)_newer.*)$'

# The arguments are ctest's. These tests wait more than they compute.
run_process_tests() {
  build_preset release all ram_nif &&
    run_ctest build/release -L process -LE long -j $((3 * jobs)) "$@"
}

step_process() {
  run_process_tests -E "$more_tests"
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
  '40 --from 100001 --seconds 10 --small-rooms'
  '20 --from 110001 --seconds 10 --small-rooms --disks'
  '60 --from 1 --shards'
  '15 --from 20001 --shards --disks'
)

# Runs a part of the seeds of each mode: from $1 % of them to $2 %.
run_seed_modes() {
  local seeds count first flags
  for seeds in "${seed_modes[@]}"; do
    read -r count _ first flags <<<"$seeds"
    # shellcheck disable=SC2086
    run_seeds build/release --from $((first + count * $1 / 100)) $flags \
      --count $((count * $2 / 100 - count * $1 / 100))
  done
}

step_seeds() {
  if build_preset release ram-sim; then
    run_seeds build/release --replay-file sim/seeds.txt
    if [[ $mode == quick ]]; then run_seed_modes 0 7; else run_seed_modes 0 20; fi
  fi
  end
}

# Builds ram-sim and targets $@ with the injected bugs. Counts only a failure.
build_mutants() {
  local build=(sim/mutants/mutate.py build --jobs "$jobs" "$@")
  logged "${build[@]}" && return
  count_failure "${build[*]}" < <(tail -n 40 "$out")
  return 1
}

step_bugs() {
  # shellcheck disable=SC2046
  if build_preset release ram-sim && build_mutants $(sim/mutants/check_rows.py --programs); then
    run_counted sim/injected_bugs.py --compare build/release/ram-sim --jobs "$jobs"
    run_counted sim/injected_bugs.py common --jobs "$jobs"
    run_counted sim/mutants/check_rows.py --jobs "$jobs"
  fi
  end checks
}

step_more() {
  run_process_tests -R "$more_tests" && run_seed_modes 20 50
  end
}

# Suites that take minutes when sanitized: mostly simulated clusters and disks, whose code the
# sanitized seeds below run too. CI runs them on the release build, and the step sanitizers runs
# them sanitized. The release build lacks StoreSteps, so CI runs four seeds of it here.
# Add no parentheses: ctest ignores a pattern with more than nine groups.
slow_under_asan='^(sim[.].*|store.Store(Steps|Tables|Trees|Model)|consensus.ReplicaSim|'
slow_under_asan+='disk.Crashes|machine.(MachineModel|MachineShortPaths|Level(Two|Three|Four|Five))|'
slow_under_asan+='node.(NodeCore.+|Core(Health|Joiners|Survivors|TwoClusters|Upkeep)|Founding.*|'
slow_under_asan+='Identity.*|Owned.*|Endings.*|Memory|Eviction|Rescue|Receiver.+|Relaying.*)|'
slow_under_asan+='node.(MemoryAdmission|Room|CoreReservations|Either/Identity.*|Levels)|'
slow_under_asan+='tree.Shapes/TreeModel|machine.MachineTables|node.OutboxOfALeader|'
slow_under_asan+='resp.(SharedCommits|TrackingModelTest)|options.OptionText|'
slow_under_asan+='public_api.(LockFailures|ContendedTransact))$'

step_asan() {
  local nodes seed
  if build_preset asan unit_tests ram-sim ram; then
    # StoreCeiling is about slabs, which a store under ASan does not use.
    run_ctest build/asan -LE 'long|process' -E "$slow_under_asan|^store.StoreCeiling$" -j "$jobs"
    run_ctest build/asan -L asan-server -j $((2 * jobs))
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

# These miss the node's deadlines under the thread sanitizer.
tests_of_large_data='^resp_(generated|hashes|hyperloglog|import|ioredis|lists|sets|round_trip|'
tests_of_large_data+='compact_forms|rdb_export)_'
# These check replies, on the same threads as the other tests. The step sanitizers runs them.
tests_of_replies='^resp_(transcripts|differential|newer_commands|migration|deadlines|roles|'
tests_of_replies+='differential_newer|field_ttls|command_cases|geo|stream_deletions|'
tests_of_replies+='sentinel|shard_features|functions|events|'
tests_of_replies+='field_expiry|redis_cluster|redis_cluster_failover|clients)_3_threads$'
tests_of_replies+='|^http_monitoring_3_threads$'

# No seeds: a simulated cluster is one thread.
step_tsan() {
  local one_thread='^(store.Store(Steps|Model|Tables|Ends|Ceiling)?|disk.Crashes|'
  one_thread+='net.(Address|FrameReader)|changes.HistoryMemory|machine.MachineModel|'
  one_thread+='resp.(Parser|RdbPayload|TrackingModelTest))$'
  if build_preset tsan unit_tests ram; then
    run_ctest build/tsan -LE 'long|process' -E "$one_thread" -j "$jobs"
    run_ctest build/tsan -L io-threads -j "$jobs" -E "$tests_of_large_data|$tests_of_replies"
  fi
  end
}

step_model() {
  build_preset release ram_libraft && run_counted timeout 1200 model/run quick
  end runs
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

step_lint() {
  # This also writes the compile commands that the scripts read. The long step plain compiles the
  # internal headers alone, too, and checks the names in the test programs.
  if build_preset plain ram_public_headers; then
    run_command scripts/lint.py --self-test
    run_command scripts/lint.py
    run_command scripts/check_unity.py --self-test
    run_command scripts/check_unity.py --no-tests
  fi
  end checks
}

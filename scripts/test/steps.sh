# Sourced by ./test: the steps that CI runs.

step_tidy() {
  run_command scripts/tidy.py --self-test
  run_command scripts/tidy.py
  end checks
}

step_build() {
  build_preset release && tests_passed=1
  end builds
}

step_unit() {
  build_preset release unit_tests && run_ctest build/release -LE 'long|process' -j $((jobs + 1))
  end
}

step_process() {
  # They wait more than they compute. The steps tsan and io-threads run the *_3_threads ones.
  build_preset release &&
    run_ctest build/release -L process -LE long -E '^resp_.*_3_threads$' -j $((jobs + 1))
  end
}

step_beam() {
  local part
  if build_preset release ram ram_nif; then
    run_command beam/build --from build/release
    for part in dialyzer elixir $(basename -s .erl beam/test/*_SUITE.erl); do
      run_command beam/test/run "$part"
    done
  fi
  end suites
}

# Every seed that ever failed, and the first seeds of each range of `./test long`.
step_seeds() {
  local seeds=60 short_seeds=500 nodes
  [[ $mode != quick ]] || seeds=20 short_seeds=20
  if build_preset release ram-sim; then
    run_seeds build/release --replay-file sim/seeds.txt
    for nodes in 3 5; do
      run_seeds build/release --from 1 --count "$seeds" --nodes "$nodes" --seconds 30
    done
    # Short ones, for all that goes on while leases and leaders change.
    run_seeds build/release --from 10001 --count "$short_seeds" --seconds 10
    run_seeds build/release --from 20001 --count "$seeds" --seconds 10 --collections
    run_seeds build/release --from 70001 --count "$((seeds / 4))" --seconds 10 --single-tries
    run_seeds build/release --from 30001 --count "$seeds" --seconds 10 --delay-stable
    run_seeds build/release --from 40001 --count "$seeds" --seconds 10 --disks
    run_seeds build/release --from 60001 --count "$((seeds / 4))" --seconds 10 --disks \
      --collections
    run_seeds build/release --from 1 --count "$seeds" --shards
    run_seeds build/release --from 20001 --count "$((seeds / 4))" --shards --disks
    catch_injected_bugs
  fi
  end 'injected bugs caught'
}

# Each of these is found within about fifty seeds. A rarer bug gets a play in sim/plays, and
# its search belongs to the long step rare-bugs.
catch_injected_bugs() {
  local bug
  for bug in reads-skip-wait apply-repeats apply-gaps no-f3 no-f10; do
    expect_caught "$bug" 100
  done
  # An uninitialised index is sent, so no two runs are the same.
  expect_caught no-f1 200 --seconds 10 --twice
  # Read leases (src/lease/faults.h), optimistic transactions (src/machine/attempt.h), and
  # ephemeral keys (src/node/node_core.h, sim/run.h).
  for bug in applycommit nopending dropslow sinel attempt-unguarded attempt-apart attempt-unsure \
    owner-late owner-robbed ttl-drift ttl-old-time; do
    expect_caught "$bug" 200 --seconds 10
  done
  for bug in promote-non-voting keep-dead-voters reserved-leader-writes reserved-holder-writes \
    reserved-for-ever reserved-reordered reserved-writes-fail retry-no-barrier; do
    expect_caught "$bug" 200 --seconds 10
  done
  # Plays and the tests of src/disk and src/consensus catch the other bugs of persistence.
  for bug in ackearly leaderearly; do
    expect_caught "$bug" 200 --seconds 10 --disks
  done
  # Groups of writes (src/node/writes/write_group.h).
  expect_caught writes-replies-swapped 200 --seconds 10
  # Collections and blocking calls (sim/collection_faults.h).
  for bug in collection-ungated collection-pop-twice collection-undo-partly group-entry-lost \
    blocking-doubled blocking-no-repair blocking-stale-nil blocking-overtakes pop-unguarded; do
    expect_caught "$bug" 100 --seconds 10
  done
  expect_caught blocking-taken-back 100 --seconds 10 --collections
  expect_caught blocking-speculates 100 --seconds 10 --collections
  expect_caught single-try-overtakes 100 --seconds 10 --single-tries
  expect_caught field-deleted 50 --seconds 10 --collections
  expect_caught paged-no-undo 20 --seconds 10 --collections
  for bug in range-phantom range-ungated import-expires import-writable series-not-undone; do
    expect_caught "$bug" 50 --seconds 10 --collections
  done
  # Pub/sub and watches (src/node/node_core.h).
  for bug in message-early change-early; do
    expect_caught "$bug" 100 --seconds 10
  done
  # Shards. The long step shard-bugs has all of them.
  for bug in frontcheck stopexpires tryagain untouched lateowner lostwaiter loudsweep earlysweep \
    noself noslot checkfirst dumprange nogrant anychild grandchild nosweep noepoch; do
    expect_caught "shard-$bug" 200
  done
  expect_caught shard-refork 100 --disks
  # Reads and expiry.
  for bug in splitread earlyapplied expire-by-clock expire-unseen time-from-uptime; do
    expect_caught "$bug" 200 --seconds 10
  done
}

# Long runs of simulated clusters and disks, whose code the sanitized seeds below run too. CI runs
# them on the release build, and the step asan-slow runs them sanitized. The release build lacks
# StoreSteps, so CI runs four seeds of it here.
slow_under_asan='^(sim[.].*|store.StoreSteps|consensus.ReplicaSim|disk.Crashes|'
slow_under_asan+='node.(NodeCore(States|Members|Recovery)|CoreHealth|Founding|FoundingByName))$'

step_asan() {
  local nodes seed
  if build_preset asan unit_tests ram-sim; then
    run_ctest build/asan -LE 'long|process' -E "$slow_under_asan" -j "$jobs"
    for seed in 1 2 3 4; do
      run_command env RAM_SEED=$seed build/asan/src/store/store_test '--gtest_filter=StoreSteps.*'
    done
    for nodes in 3 5; do
      run_seeds build/asan --from 1 --count 12 --nodes "$nodes" --seconds 10
    done
    run_seeds build/asan --from 20001 --count 8 --seconds 10 --collections
    run_seeds build/asan --from 40001 --count 6 --seconds 10 --disks
    run_seeds build/asan --from 20001 --count 4 --shards --disks
  fi
  end
}

# These miss the node's deadlines under the thread sanitizer.
tests_of_large_data='^resp_(generated|hashes|hyperloglog|import|ioredis|lists|sets)_'
# These check replies, on the same threads as the other tests. The step tsan-replies runs them.
tests_of_replies='^resp_(transcripts|differential|newer_commands|migration|deadlines|roles|'
tests_of_replies+='field_expiry|redis_cluster|redis_cluster_failover|clients)_3_threads$'

# No seeds: a simulated cluster is one thread.
step_tsan() {
  local one_thread='^(store.Store(Steps|Model|Tables|Ends)?|disk.Crashes|net.(Address|FrameReader)|'
  one_thread+='resp.(Parser|RdbPayload|TrackingModelTest))$'
  if build_preset tsan unit_tests ram; then
    run_ctest build/tsan -LE 'long|process' -E "$one_thread" -j "$jobs"
    run_ctest build/tsan -L io-threads -LE long -j "$jobs" \
      -E "$tests_of_large_data|$tests_of_replies"
  fi
  end
}

step_model() {
  if build_preset release ram_libraft; then
    timeout 600 model/run quick >>"$log" 2>&1 || true
    if [[ $(tail -n 1 "$log") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
      tests_passed=${BASH_REMATCH[1]} tests_failed=${BASH_REMATCH[2]}
    else
      tests_failed=1
    fi
    again=('model/run quick')
    tail -n 60 "$log" >"$why"
  fi
  end runs
}

step_package() {
  local part
  if build_preset release ram ram_library; then
    for part in configure library shared subproject deb tarball source manifests; do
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

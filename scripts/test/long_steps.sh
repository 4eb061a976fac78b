# Sourced by ./test: the steps of `./test long`. Each can run alone; keep each under an hour on two
# cores.

# The ctest entries cluster_NAME that have the label `long` (tests/cluster/CMakeLists.txt).
long_cluster_tests=(sequences hand_off_splits big_state chaos leaving_long splits_long
  half_alive_long shard_faults
  hand_off_long upgrade upgrade_0_2 security_0_1)
mapfile -t platforms < <(find tests/platforms -maxdepth 1 -type f -executable -printf '%f\n' | sort)
long_steps=(plain analyzer seeds-3 seeds-5 seeds-short seeds-collections rare-bugs asan-seeds
  seeds-shards seeds-shards-disks shard-bugs split-model
  seeds-disks deb-source image generated newer-peers round-trip queues beam-projects beam-newest
  shard-clients
  asan-slow io-threads subproject every-write large-results "${platforms[@]}"
  stability-busy stability-distant seeds-delayed seeds-single-tries tsan-replies
  "${long_cluster_tests[@]}")

long_usage() {
  cat <<USAGE
  plain        every source and header compiled alone; names in the unity builds of tests
  analyzer     clang-tidy with its static analyzer, over each new file alone
  seeds-3, seeds-5, seeds-short, seeds-collections
               up to 20,000 seeds with 3 nodes, with 5 nodes, of short runs, and with collections
  seeds-disks  up to 20,000 seeds with data directories and power losses
  seeds-delayed
               up to 20,000 seeds in which the leader delays the stable index
  seeds-single-tries
               up to 20,000 seeds in which some blocking calls try only once
  seeds-shards, seeds-shards-disks
               up to 20,000 seeds in which a cluster splits twice, without and with disks
  shard-bugs   all injected bugs of shards
  split-model  the model of shard splits, with larger bounds
  rare-bugs    the injected bugs that take thousands of seeds
  asan-seeds   up to 2,500 seeds under the address sanitizer
  asan-slow    the slowest unit tests under the address sanitizer
  tsan-replies the protocol tests that CI does not run under the thread sanitizer
  io-threads   all protocol tests with three I/O threads, on the release build
  subproject   both libraries, built and run as part of another project
  deb-source   the Debian packages, built from source and checked by lintian
  image        the container image
  generated    1,000 generated command sequences for each family, against Redis 7.0
  newer-peers  100 of them against Redis 8 and Valkey 9
  round-trip   the states of 400 generated sequences, through every kind of backup
  queues       BullMQ, Sidekiq, Celery and RQ run 10,000 jobs while leaders are killed
  shard-clients
               redis-py, ioredis, node-redis and BullMQ through a split and killed leaders
  every-write  every write command in deep pipelines and on large keys, with the longest step
  large-results
               STORE, COPY and RESTORE of a million members, and a node that dies meanwhile
  stability-busy, stability-distant
               changes of leader and local reads in 50 minutes: on two saturated cores, and over
               20 ms links (tests/cluster/test_stability.py --help)
  beam-projects
               new mix and rebar3 projects that depend on ram, and their releases
  beam-newest  the Erlang and Elixir tests on the newest OTP of conda-forge
  ${platforms[*]}
               other platforms (tests/platforms)
  ${long_cluster_tests[*]}
               real clusters under faults (tests/cluster)
USAGE
}

# Runs up to 20,000 seeds. No seed starts after 50 minutes.
many_seeds() {
  build_preset release ram-sim && run_seeds build/release --count 20000 --budget 3000 "$@"
}

catch_rare_bugs() {
  local bug
  for bug in fallback rmnowait wdrift grantold instgrant snaplease lastindex keptv joinfence \
    cutfallback futuresigma selfinf prevote installv noclear recover-twice recover-worse \
    recover-less recover-members-only nowait unbounded recvtime drift norel nodrop regrant \
    leaderfree recsnap latestage expire-renewed message-gap change-gap owner-early \
    owner-unaware overdue-seen reserved-not-renewed writes-withdrawn-whole; do
    expect_caught "$bug" 5000 --seconds 10
  done
  expect_caught owner-marked 5000 --seconds 10 --nodes 3
  expect_caught no-f2 2000
}

catch_shard_bugs() {
  local bug
  for bug in $(build/release/ram-sim --help | grep -o 'shard-[a-z]*'); do
    case $bug in
      shard-nofsync | shard-refork | shard-copyfiles) expect_caught "$bug" 1000 --disks ;;
      *) expect_caught "$bug" 5000 ;;
    esac
  done
}

sanitized_seeds() {
  local nodes
  for nodes in 3 5; do
    run_seeds build/asan --from 1 --count 1000 --nodes "$nodes" --seconds 10 --budget 1440
  done
  run_seeds build/asan --from 20001 --count 500 --seconds 10 --collections --budget 600
}

# None of these packages starts a daemon.
job_queues() {
  run_command scripts/install_packages --also ruby-sidekiq --also python3-celery --also python3-rq
  run_ctest build/release -R '^queues_'
}

stability() {
  build_preset release ram && run_command python3 -B tests/cluster/test_stability.py "$@"
}

long_step() {
  case $1 in
    plain) build_preset plain && run_command scripts/check_unity.py ;;
    analyzer) build_preset plain help && run_command scripts/lint.py --analyzer ;;
    seeds-3) many_seeds --from 1 --nodes 3 --seconds 30 ;;
    seeds-5) many_seeds --from 1 --nodes 5 --seconds 30 ;;
    seeds-short) many_seeds --from 10001 --seconds 10 ;;
    seeds-collections) many_seeds --from 20001 --seconds 10 --collections ;;
    seeds-disks) many_seeds --from 40001 --seconds 10 --disks ;;
    seeds-delayed) many_seeds --from 30001 --seconds 10 --delay-stable ;;
    seeds-single-tries) many_seeds --from 70001 --seconds 10 --single-tries ;;
    seeds-shards) many_seeds --from 1 --shards ;;
    seeds-shards-disks) many_seeds --from 20001 --shards --disks ;;
    shard-bugs) build_preset release ram-sim && catch_shard_bugs ;;
    split-model) run_command model/run splits long ;;
    rare-bugs) build_preset release ram-sim && catch_rare_bugs ;;
    asan-seeds) build_preset asan ram-sim && sanitized_seeds ;;
    asan-slow) build_preset asan unit_tests && run_ctest build/asan -R "$slow_under_asan" ;;
    tsan-replies) build_preset tsan ram && run_ctest build/tsan -R "$tests_of_replies" ;;
    io-threads) build_preset release ram && run_ctest build/release -L io-threads -j "$jobs" ;;
    subproject) run_command env RAM_LONG=1 tests/package/subproject build/release ;;
    deb-source) run_command tests/package/deb_source build/release ;;
    image) build_preset release ram ram_library && run_command tests/package/image build/release ;;
    generated) build_preset release ram && run_ctest build/release -R '^resp_generated_long$' ;;
    newer-peers)
      build_preset release ram && run_ctest build/release -R '^resp_generated_newer_long$' ;;
    round-trip) build_preset release ram && run_ctest build/release -R '^resp_round_trip_long$' ;;
    shard-clients) build_preset release ram && run_ctest build/release -R '^resp_shard_' ;;
    queues) build_preset release ram && job_queues ;;
    every-write)
      build_preset release ram ram_step_timer &&
        run_ctest build/release -R '^resp_every_write_long$'
      grep '^longest step' build/release/Testing/Temporary/LastTest.log || true
      ;;
    large-results)
      build_preset release ram && run_ctest build/release -R '^resp_large_results_long$'
      ;;
    stability-busy) stability ;;
    stability-distant)
      stability --busy-loops 0 --round-trip-ms 20 --write-rate 1000 --max-leader-changes 0 \
        --min-local-percent 99.9
      ;;
    beam-projects) run_command beam/test/new_project mix rebar3 ;;
    beam-newest) build_preset release ram && run_command beam/test/newest_otp ;;
    page-sizes | old-kernel | portable)
      build_preset release ram store_test && run_command "tests/platforms/$1"
      ;;
    *)
      if [[ " ${platforms[*]} " == *" $1 "* ]]; then
        run_command "tests/platforms/$1"
      else
        build_preset release && run_ctest build/release -R "^cluster_$1\$"
      fi
      ;;
  esac
  end
}

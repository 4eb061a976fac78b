# Sourced by ./test: the steps of `./test long`. Each can run alone.

# Name, budget in minutes on two fast cores after .ci/run, and purpose. The budgets add up to six
# hours: a step that needs more takes it from another.
long_table='
many-seeds   20  the simulator: 110 s of seeds in each of its modes
rare-bugs    10  the injected bugs that need many seeds
models       10  the model of shard splits, with larger bounds
sanitizers   20  the seeds and tests that CI does not run under ASan and TSan
variants     10  each protocol suite with the disks and I/O threads that ./test leaves out
protocol     40  generated commands, client libraries, job queues, a migration of a million keys
clusters     50  real clusters under faults, and upgrades from the older releases
stability    10  elections and local reads on saturated cores, and over 20 ms links
endurance    65  a durable cluster stays within its memory bound for an hour, and leaks nothing
plain        25  every source and header compiled alone; names in the unity builds of tests
analyzer     15  clang-tidy with its static analyzer
packages     20  Debian packages from source, the image, C++, Mix and rebar3 projects, newest OTP
compilers    30  Debian 13, clang, the newest GCC, and macOS (tests/platforms)
systems      40  arm64, musl, other page sizes, an old kernel, the fallbacks (tests/platforms)'
mapfile -t long_steps < <(awk 'NF { print $1 }' <<<"$long_table")

step_many_seeds() {
  local seeds
  build_preset release ram-sim && for seeds in "${seed_modes[@]}"; do
    # shellcheck disable=SC2086
    run_seeds build/release ${seeds#* } --count 20000 --budget 110
  done
  end
}

step_rare_bugs() {
  build_mutants && run_counted sim/injected_bugs.py rare --jobs "$jobs"
  end 'injected bugs caught'
}

step_models() {
  run_counted model/run splits long
  end runs
}

step_sanitizers() {
  local nodes
  if build_preset asan unit_tests ram-sim; then
    run_ctest build/asan -R "$slow_under_asan" -j "$jobs"
    for nodes in 3 5; do
      run_seeds build/asan --from 1 --count 1000 --nodes "$nodes" --seconds 10 --budget 90
    done
    run_seeds build/asan --from 20001 --count 500 --seconds 10 --collections --budget 90
  fi
  build_preset tsan ram && run_ctest build/tsan -L io-threads -R "$tests_of_replies" -j "$jobs"
  end
}

step_variants() {
  build_preset release && run_ctest build/release -L variants -j $((3 * jobs))
  end
}

step_protocol() {
  # None of these packages starts a daemon.
  run_command scripts/install_packages --also ruby-sidekiq --also python3-celery --also celery \
    --also python3-rq
  if build_preset release all ram_nif ram_step_timer; then
    run_ctest build/release -L long -LE variants -E '^cluster_' -j "$jobs"
    grep '^longest step' build/release/Testing/Temporary/LastTest.log || true
  fi
  end
}

step_clusters() {
  build_preset release && run_ctest build/release -L long -R '^cluster_' -j "$jobs"
  end
}

step_stability() {
  local test=(python3 -B tests/cluster/test_stability.py --seconds 270)
  if build_preset release ram; then
    run_command "${test[@]}"
    run_command "${test[@]}" --busy-loops 0 --round-trip-ms 20 --write-rate 1000 \
      --max-leader-changes 0 --min-local-percent 99.9
  fi
  end
}

step_endurance() {
  build_preset release ram && run_command python3 -B tests/cluster/test_endurance.py --minutes 60
  end
}

step_plain() {
  build_preset plain && run_command scripts/check_unity.py
  end checks
}

step_analyzer() {
  build_preset plain help && run_command scripts/lint.py --analyzer
  end checks
}

step_packages() {
  if build_preset release ram ram_library; then
    run_command env RAM_LONG=1 tests/package/subproject build/release
    run_command tests/package/deb_source build/release
    run_command tests/package/image build/release
    run_command beam/test/new_project mix rebar3
    run_command beam/test/newest_otp
  fi
  end
}

run_platforms() {
  local platform
  for platform; do
    run_command "tests/platforms/$platform"
  done
}

step_compilers() {
  run_platforms debian13 clang newest-gcc macos
  end platforms
}

step_systems() {
  build_preset release ram store_test &&
    run_platforms neon page-sizes old-kernel portable musl arm64
  end platforms
}

# Sourced by ./test: the steps of `./test long`. Each can run alone.

# Name, budget in minutes on two fast cores after .ci/run, and purpose. The steps up to `plain`
# depend on all sources; passes.py has the inputs of the others.
long_table='
tsan         20  thread sanitizer: unit tests that have threads, and protocol tests
many-seeds   65  the simulator: 110 s of seeds in each of its modes
sanitizers   45  more seeds, and the slow tests, under ASan and TSan
variants     10  each protocol suite with the disks and I/O threads that CI leaves out
protocol     90  generated commands, client libraries, job queues, a migration of a million keys
clusters     65  real clusters under faults
plain        25  every source and header compiled alone; names in the unity builds of tests
lint-all     20  clang-tidy over all new files, changed or not
bugs         10  a copy of src/ with injected bugs, which seeds and tests must catch (sim/mutants)
rare-bugs    10  the injected bugs that need many seeds
asan-units   15  the unit tests under the address and undefined-behaviour sanitizers
stability    10  elections and local reads on saturated cores, and over 20 ms links
endurance    65  a durable cluster stays within its memory bound for an hour, and leaks nothing
debian13      8  GCC 14, in a Debian 13 root
macos         4  the library and the NIF compile for macOS
clang         4  the server, built with clang
model         2  the models of read leases and shard splits: small bounds, and injected bugs
models       10  the model of shard splits, with larger bounds
packages     40  Debian packages from source, the image, C++, Mix and rebar3 projects, newest OTP
machine      25  systemd, Docker, memory limits and a power cut, in a virtual machine
kubernetes   15  the Helm chart and the manifests, under the controllers of Kubernetes
newest-gcc   10  the newest GCC, CMake and libraries
arm64        15  cross-compiled, and run under an emulator
musl         10  musl and libc++
page-sizes    5  pages of 16 and 64 KiB
old-kernel    2  Linux before 5.11
portable      8  the fallbacks of other systems'
mapfile -t long_steps < <(awk 'NF { print $1 }' <<<"$long_table")

step_lint_all() {
  run_linters
  end checks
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

# Suites that take minutes when sanitized: mostly simulated clusters and disks. The step asan-units
# leaves them to the step sanitizers.
# Add no parentheses: ctest ignores a pattern with more than nine groups.
slow_under_asan='^(sim[._].*|store.Store(Steps|Tables|Trees|Model)|consensus.ReplicaSim|'
slow_under_asan+='disk.Crashes|machine.(MachineModel|MachineShortPaths|Level(Two|Three|Four|Five))|'
slow_under_asan+='node.(NodeCore.+|Core(Health|Joiners|Survivors|TwoClusters|Upkeep)|Founding.*|'
slow_under_asan+='Identity.*|Owned.*|Endings.*|Memory|Eviction|Rescue|Receiver.+|Relaying.*)|'
slow_under_asan+='node.(MemoryAdmission|Room|CoreReservations|Either/Identity.*|Levels)|'
slow_under_asan+='tree.Shapes/TreeModel|machine.MachineTables|node.OutboxOfALeader|'
slow_under_asan+='resp.(SharedCommits|TrackingModelTest)|options.OptionText|'
slow_under_asan+='public_api.(LockFailures|ContendedTransact))$'

step_asan_units() {
  # StoreCeiling is about slabs, which a store under ASan does not use.
  build_preset asan unit_tests &&
    run_ctest asan -LE 'long|process' -E "$slow_under_asan|^store.StoreCeiling$" -j "$jobs"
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

run_server_under_tsan() {
  run_ctest tsan -L io-threads -j "$jobs" -E "$tests_of_large_data|$tests_of_replies"
}

# No seeds: a simulated cluster is one thread.
step_tsan() {
  local one_thread='^(store.Store(Steps|Model|Tables|Ends|Ceiling)?|disk.Crashes|'
  one_thread+='net.(Address|FrameReader)|changes.HistoryMemory|machine.MachineModel|'
  one_thread+='resp.(Parser|RdbPayload|TrackingModelTest))$'
  if build_preset tsan unit_tests ram; then
    run_ctest tsan -LE 'long|process' -E "$one_thread" -j "$jobs"
    run_server_under_tsan
  fi
  end
}

step_many_seeds() {
  local seeds
  local fleets=('0 --from 2001 --seconds 15 --fleet'
    '0 --from 3001 --seconds 10 --nodes 60 --fleet')
  local long_lives='0 --from 10001 --seconds 120 --small'
  build_preset release ram-sim && for seeds in "${seed_modes[@]}" "${fleets[@]}" \
    "$long_lives"; do
    # shellcheck disable=SC2086
    run_seeds build/release ${seeds#* } --count 20000 --budget 110
  done
  end
}

step_rare_bugs() {
  build_mutants && run_counted sim/injected_bugs.py rare --jobs "$jobs"
  end 'injected bugs caught'
}

step_model() {
  build_preset release ram_libraft && run_counted timeout 1200 model/run quick
  end runs
}

step_models() {
  run_counted model/run splits long
  end runs
}

step_sanitizers() {
  local nodes
  if build_preset asan unit_tests sim_test sim_fleet_test ram-sim; then
    run_ctest asan -R "$slow_under_asan" -j "$jobs"
    for nodes in 3 5; do
      run_seeds build/asan --from 1 --count 1000 --nodes "$nodes" --seconds 10 --budget 90
    done
    run_seeds build/asan --from 20001 --count 500 --seconds 10 --collections --budget 90
  fi
  build_preset tsan ram && run_ctest tsan -L io-threads -R "$tests_of_replies" -j "$jobs"
  end
}

step_variants() {
  build_preset release && run_ctest release -L variants -j $((3 * jobs))
  end
}

# None of these packages starts a daemon.
install_queue_libraries() {
  run_command scripts/install_packages --also ruby-sidekiq --also python3-celery --also celery \
    --also python3-rq
}

step_protocol() {
  install_queue_libraries
  if build_preset release all ram_nif ram_step_timer; then
    run_ctest release -L long -LE variants -E '^cluster_' -j "$jobs"
    grep '^longest step' build/release/Testing/Temporary/LastTest.log || true
  fi
  end
}

step_clusters() {
  build_preset release && run_ctest release -L long -R '^cluster_' -j "$jobs"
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

step_packages() {
  if build_preset release ram ram_library broken_sync; then
    run_command env RAM_LONG=1 tests/package/subproject build/release
    run_command tests/package/source build/release
    run_command tests/package/deb_source build/release
    run_command tests/package/image build/release
    run_command beam/test/new_project mix rebar3
    run_command beam/test/newest_otp
  fi
  end
}

step_machine() {
  local older=()
  if build_preset release ram ram_library; then
    # For other users the rehearsal is skipped.
    if ((EUID == 0)); then
      run_command python3 -B tests/cluster/released.py --package
      [[ ! -f $(tail -n 1 "$out") ]] || older=(--upgrade-from "$(tail -n 1 "$out")")
    fi
    run_command tests/machine/run build/release "${older[@]}"
    grep -E '^(== |  (peak|resident|after))' "$out" || true
  fi
  end rehearsals
}

step_kubernetes() {
  if build_preset release ram ram_nif fleet_service; then
    # The rehearsal has no network, so it cannot build this itself.
    run_command beam/build --from build/release
    run_command tests/kubernetes/run build/release
    grep -E '^(== |  (pause|found))' "$out" || true
  fi
  end checks
}

# The step has the name of its script.
run_platform() {
  run_command "tests/platforms/$step"
  end platforms
}

run_platform_on_release() {
  if build_preset release ram store_test; then run_platform; else end platforms; fi
}

step_debian13() { run_platform; }
step_macos() { run_platform; }
step_clang() { run_platform; }
step_newest_gcc() { run_platform; }
step_arm64() { run_platform; }
step_musl() { run_platform; }
step_portable() { run_platform_on_release; }
step_page_sizes() { run_platform_on_release; }
step_old_kernel() { run_platform_on_release; }

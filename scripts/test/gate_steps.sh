# Sourced by ./test: `./test release`, the release gate. Its steps must pass on one clean commit.

# Name, budget in minutes on two 2 GHz cores from empty caches, and purpose. gate-seeds runs beside
# machine, so the whole has a budget of 160 minutes.
gate_table='
build         12  the release build
machine       42  systemd, Docker, memory limits and a power cut, in a virtual machine
gate-seeds    42  the simulator: about 7,800 fixed seeds
gate-clusters 31  real clusters under faults, most at a quarter of their rounds
gate-upgrade   8  clusters of the last release are upgraded under load
gate-protocol 27  every write, job queues, the long Erlang suites, generated commands, ioredis
gate-tsan     12  the server under the thread sanitizer, with three I/O threads
gate-package  15  the Debian packages from source, in a Debian 13 root
macos          7  the library and the NIF compile for macOS
preview        4  ./run --preview: its labels and refusals, the quick start and the tutorial'
mapfile -t gate_steps < <(awk 'NF { print $1 }' <<<"$gate_table")

# Prints what differs from HEAD. The record of passes is no input of any test.
uncommitted_changes() {
  git status --porcelain --untracked-files=all -- . ':!tests/passes.txt'
}

# Refuses to begin without a clean commit, and drops the steps that have passed on it.
open_gate() {
  local name left=()
  # The Debian root gets a copy of this folder, which would not work for a worktree.
  [[ -d .git ]] && gate_commit=$(git rev-parse HEAD) ||
    refuse './test release tests a commit, so run it in a clone of the repository'
  [[ -z $(uncommitted_changes) ]] ||
    refuse $'./test release tests a commit, so commit or remove these changes:\n'"$(
      uncommitted_changes)"
  gate_marks=$logs/gate/$gate_commit
  mkdir -p "$gate_marks"
  for name in "${steps[@]}"; do
    if ((${#only[@]} == 0)) && [[ -f $gate_marks/$name ]]; then
      printf '%-9s has passed on this commit, in an earlier run\n' "$name"
      passed=$((passed + $(<"$gate_marks/$name")))
    else
      rm -f "$gate_marks/$name"
      left+=("$name")
    fi
  done
  steps=("${left[@]}")
}

# Step $1 has ended, with $2 passes and $3 failures. Returns 1 if the gate cannot go on.
note_gate_step() {
  if [[ $(git rev-parse HEAD) != "$gate_commit" || -n $(uncommitted_changes) ]]; then
    printf '%-9s FAILED: the files no longer are those of commit %.12s\n' "$1" "$gate_commit"
    failed=$((failed + 1))
    return 1
  fi
  (($3 > 0 || $2 == 0)) || echo "$2" >"$gate_marks/$1"
}

# Records the pass, if each step has passed on this commit.
close_gate() {
  local name left=()
  for name in "${gate_steps[@]}"; do
    [[ -f $gate_marks/$name ]] || left+=("$name")
  done
  if ((${#left[@]})); then
    printf '\nThese steps have yet to pass on this commit, and ./test release runs them: %s\n' \
      "${left[*]}"
    ((${#only[@]} > 0 || failed > 0)) || failed=1
  elif ((failed == 0)); then
    printf '\nThe gate has passed: %s. Commit that file alone.\n' \
      "$(scripts/test/passes.py record release --at "$gate_commit")"
  fi
}

# Six times the seeds of each mode, on the cores that the virtual machine leaves.
step_gate_seeds() {
  if build_preset release ram-sim; then
    [[ " ${steps[*]} " != *' machine '* ]] || jobs=$((jobs > 1 ? jobs - 1 : 1))
    run_seed_modes 0 600
  fi
  end
}

# Runs gate_tests.py with these arguments. Counts only a failure.
ask_gate_tests() {
  logged scripts/test/gate_tests.py "$@" && return
  count_failure "./test --only $step" <"$out"
  return 1
}

# Builds and runs the long tests that gate_tests.py has for part $1.
run_gate_tests() {
  local ctest_folder=$logs/$step
  # shellcheck disable=SC2046
  build_preset release ram && ask_gate_tests targets "$1" build/release &&
    build_preset release $(<"$out") && ask_gate_tests write "$1" build/release "$ctest_folder" &&
    run_ctest release -j "$jobs"
}

step_gate_clusters() {
  run_gate_tests clusters
  end
}

step_gate_upgrade() {
  run_command python3 -B tests/cluster/released.py
  build_preset release ram check_history packet_switch hand_off embedded_server &&
    run_ctest release -L upgrade -j "$jobs"
  end
}

step_gate_protocol() {
  install_queue_libraries
  run_gate_tests protocol
  end
}

step_gate_tsan() {
  build_preset tsan ram && run_server_under_tsan
  end
}

step_gate_package() {
  run_command tests/platforms/debian13-package
  end platforms
}

step_preview() {
  if build_preset release ram; then
    run_command ./run build --preview
    run_command /usr/bin/python3 -B tests/docs/test_preview.py -v
  fi
  end
}

# Sourced by ./test: `--only NAME` for the suites and tests in the array `named`.

# Fails with a message unless each name means one suite or test. Sets `named_targets` to what they
# need.
check_names() {
  local step=named log=$logs/named.log configure=(cmake --preset "$preset")
  # Configuring takes seconds, so leave it to ninja where it can tell that nothing has changed.
  if grep -qsx 'RAM_TESTS:BOOL=ON' "build/$preset/CMakeCache.txt" &&
    [[ -f build/$preset/build.ninja ]]; then
    configure=(cmake --build --preset "$preset" --target build.ninja)
  fi
  : >"$log"
  logged "${configure[@]}" || { tail -n 40 "$log" >&2; return 1; }
  named_targets=$(scripts/test/only.py targets "build/$preset" "${named[@]}")
}

step_named() {
  local ctest_folder=$logs/named selection
  selection="$(printf -- '--only %q ' "${named[@]}")--preset $preset"
  : >"$logs/$preset.configured"
  # shellcheck disable=SC2086
  if [[ -z $named_targets ]] || build_preset "$preset" $named_targets; then
    if logged scripts/test/only.py write "build/$preset" "$ctest_folder" "${named[@]}"; then
      run_ctest "$preset" -j "$jobs" --verbose
    else
      count_failure "./test $selection" <"$out"
    fi
  fi
  end 'suites or tests'
}

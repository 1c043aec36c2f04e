# ./dev fuzz: the fuzz targets under libFuzzer.

readonly FUZZ_PACKAGES=("clang-$CLANG_VERSION" "libclang-rt-$CLANG_VERSION-dev" "llvm-$CLANG_VERSION")  # llvm names the functions in reports

# fuzz [TARGET|all [SECONDS]]: what a fuzzer found stays in build/fuzz/found, and its inputs in build/fuzz/inputs for the next time.
verb_fuzz() {
  local dir=build/fuzz chosen=${1:-all} seconds=${2:-60} names=() name runtime
  for name in tests/fuzz/corpus/*; do names+=("${name##*/}"); done
  if [ "$chosen" != all ]; then
    [ -d "tests/fuzz/corpus/$chosen" ] || die "there is no fuzz target $chosen; there are ${names[*]}"
    names=("$chosen")
  fi
  install_packages "${BUILD_PACKAGES[@]}" "${FUZZ_PACKAGES[@]}"
  runtime=$(dirname "$(c++ -print-libgcc-file-name)")  # GCC's standard library need not be where clang looks
  grep -qsF "clang++-$CLANG_VERSION" "$dir/CMakeFiles/rules.ninja" && grep -qsF "$runtime" "$dir/CMakeCache.txt" ||
    cmake --fresh -S . -B "$dir" -G Ninja -DCMAKE_BUILD_TYPE=RelWithDebInfo -DCMAKE_CXX_FLAGS_RELWITHDEBINFO="-O1 -gline-tables-only" \
      -DCONCLAVE_FUZZ=ON -DCMAKE_C_COMPILER="clang-$CLANG_VERSION" -DCMAKE_CXX_COMPILER="clang++-$CLANG_VERSION" \
      -DCMAKE_CXX_FLAGS="--gcc-install-dir=$runtime"
  "${NINJA[@]}" -C "$dir" "${names[@]/#/fuzz_}"
  for name in "${names[@]}"; do
    mkdir -p "$dir/found/$name" "$dir/inputs/$name"
    say "fuzzing $name for $seconds s"
    "$dir/bin/fuzz/$name" -max_total_time="$seconds" -timeout=10 -print_final_stats=1 -artifact_prefix="$dir/found/$name/" \
      "$dir/inputs/$name" "tests/fuzz/corpus/$name" >"$dir/$name.log" 2>&1 ||
      { tail -n 40 "$dir/$name.log" >&2; die "$name failed; the input is in $dir/found/$name, all it said in $dir/$name.log"; }
    grep -E "^(Done|stat::number_of_executed_units)" "$dir/$name.log"
  done
}

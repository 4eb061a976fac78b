# What costs what, in one process; bench/compare measures the whole. bench/RESULTS.md has the
# method and the figures.
if(TARGET ram_api)
  ram_bench(NAME bench_ordered SOURCES ordered_bench.cc DEPENDS api)
  ram_bench(NAME bench_reads SOURCES reads_bench.cc DEPENDS api)
endif()
if(RAM_BENCH OR RAM_TESTS)
  foreach(name IN ITEMS large bloom ycsb)
    add_executable(bench_${name} ${name}_bench.cc)
    ram_target_basics(bench_${name})
    ram_link(bench_${name} PRIVATE "cli" "")
    if(NOT RAM_BENCH)
      set_target_properties(bench_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
  endforeach()
  # `./test checks` runs it.
  set_target_properties(bench_ycsb PROPERTIES EXCLUDE_FROM_ALL OFF RAM_MORE ON)
endif()

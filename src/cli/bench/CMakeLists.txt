ram_folder(
  SOURCES bench.cc bench_report.cc bench_verb.cc load_worker.cc histogram.cc popularity.cc
          bench_shards.cc requests.cc server_usage.cc workload.cc
  TESTS histogram_test.cc popularity_test.cc requests_test.cc workload_test.cc)

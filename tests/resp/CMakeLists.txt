# Real clients and hostile ones against real nodes. Debian's Python has Debian's python3-redis.
if(NOT TARGET ram OR NOT RAM_TESTS)
  return()
endif()
foreach(part IN ITEMS access transcripts differential clients deadlines events import ioredis
                      hashes
                      listeners messages migration own scripts sentinel sets three_nodes tracking
                      lists watches functions hyperloglog newer_commands)
  ram_script_test(NAME resp_${part}
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${part}.py
    LABELS process TIMEOUT 300)
endforeach()
ram_script_test(NAME resp_generated COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_generated.py
  LABELS process TIMEOUT 300)
ram_script_test(NAME resp_generated_long
  COMMAND env RAM_SEEDS=1000 ${RAM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_generated.py
  LABELS process long TIMEOUT 3300)
ram_script_test(NAME resp_redis_cluster
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_redis_cluster.py Protocol Members
  LABELS process TIMEOUT 300)
ram_script_test(NAME resp_redis_cluster_failover
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_redis_cluster.py LeaderFaults
  LABELS process TIMEOUT 300)
ram_script_test(NAME resp_redis_cluster_long
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_redis_cluster.py SlowFaults
  LABELS process long TIMEOUT 300)

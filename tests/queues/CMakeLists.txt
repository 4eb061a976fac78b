# Real job queue libraries against real nodes. `./test long --only protocol` installs the libraries
# that come from Debian.
if(NOT TARGET ram OR NOT RAM_TESTS)
  return()
endif()
set(test_queues -B ${CMAKE_CURRENT_SOURCE_DIR}/test_queues.py)
# This entry has durable nodes, and the long ones have memory-only nodes.
ram_script_test(NAME queues
  COMMAND env RAM_DURABLE=1 RAM_JOBS=3000 python3 ${test_queues} bullmq
          Queues.test_workers_on_every_node Queues.test_the_check_notices_a_lost_job
  LABELS process more TIMEOUT 600)
foreach(library IN ITEMS bullmq sidekiq celery rq)
  ram_script_test(NAME queues_${library} COMMAND python3 ${test_queues} ${library}
    LABELS process long TIMEOUT 1500)
endforeach()
ram_script_test(NAME queues_cleanup COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_cleanup.py
  LABELS process long TIMEOUT 1500)
# On shared cores, its largest scripts exceed their time limit.
set_tests_properties(queues_cleanup PROPERTIES RUN_SERIAL ON)

ram_folder(
  SOURCES attempt_run.cc capture.cc commands_once.cc executor.cc function_bootstrap.cc
          function_commands.cc function_store.cc loop_link.cc on_attempt.cc
          script_commands.cc script_group.cc script_host.cc script_job.cc script_reservations.cc
          script_runner.cc script_sources.cc script_store.cc script_worker.cc
          setting_bootstrap.cc staged_upload.cc transaction.cc wake_check.cc
  TESTS commit_delay_test.cc script_runner_test.cc script_store_test.cc script_worker_test.cc
        transactions_test.cc)

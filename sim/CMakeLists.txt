ram_layer(NAME sim
  SOURCES ambush.cc ambush_snapshots.cc describe_frame.cc faults.cc finale.cc levels.cc loss.cc
          place.cc receivers.cc report.cc run.cc runner.cc script.cc sim_transport.cc stage.cc
          swarm.cc world.cc
          machine_faults.cc sim_machine.cc checkers/guards.cc
          disk_faults.cc sim_disk.cc checkers/durability.cc
          ../src/disk/testing/simulated_file_system.cc
          checkers/agreement.cc checkers/claims.cc checkers/collection_history.cc
          checkers/collection_model.cc checkers/deliveries.cc checkers/held_records.cc
          checkers/leaders.cc checkers/linearizable.cc checkers/model.cc
          checkers/revision_order.cc checkers/rooms.cc checkers/serializable.cc checkers/votes.cc
          workloads/field_ttls.cc
          workloads/attempts.cc workloads/calls.cc workloads/deadlines.cc workloads/expiry.cc
          workloads/imports.cc
          workloads/history.cc workloads/invariants.cc workloads/messages.cc workloads/owners.cc
          workloads/collection_calls.cc workloads/collections.cc workloads/queues.cc
          workloads/change_pages.cc workloads/patches.cc
          workloads/ranges.cc workloads/series.cc
          workloads/registers.cc workloads/reservations.cc workloads/scans.cc workloads/watches.cc
          shards/cluster_clients.cc shards/deployment.cc shards/shard_disasters.cc
          shards/shard_operator.cc shards/shard_rescue.cc shards/shard_run.cc
          shards/shard_tools.cc shards/slot_history.cc shards/split_strikes.cc
          checkers/false_alarms.cc
          operator/advice.cc operator/controller.cc operator/fleet.cc operator/mistakes_of_disks.cc
          operator/mistakes_of_nodes.cc operator/operator.cc operator/operator_run.cc
          operator/mistakes_in_transfers.cc operator/safety.cc operator/tallies.cc
          operator/wrong_secret.cc operator/clones.cc
          fleet/fleet_run.cc fleet/orchestrator.cc fleet/pod_locks.cc fleet/service.cc
          checkers/raise.cc raise/old_member.cc raise/raise_clients.cc raise/raise_run.cc
          raise/stored_cluster.cc
          small/bootstrap_checker.cc small/datasets.cc small/discovery.cc small/links.cc
          small/pair_checker.cc small/procedures.cc small/setup.cc small/site.cc
          small/small_run.cc small/stop_checker.cc small/supervisor.cc small/troubles.cc
          small/wait_checker.cc
          copies/copies_run.cc copies/copy_checker.cc copies/generator.cc
          copies/generator_copies.cc copies/history_checker.cc copies/links.cc copies/site.cc
  DEPENDS node disk consensus machine store changes channels owners base)
# mutate.py changes this file. Outside the batches, it leaves them to the compiler cache.
target_sources(ram_sim PRIVATE mistakes.cc)
set_source_files_properties(mistakes.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
ram_binary(NAME ram-sim SOURCES main.cc DEPENDS sim)
ram_test(NAME sim
  SOURCES run_test.cc sim_clock_test.cc sim_transport_test.cc
          checkers/linearizable_test.cc checkers/revision_order_test.cc
          checkers/serializable_test.cc
          plays/controlled_nodes_test.cc plays/crash_notices_test.cc
          plays/distant_node_test.cc plays/outage_steps_test.cc
          plays/large_writes_test.cc plays/disk_log_test.cc plays/disk_upkeep_test.cc
          plays/elections_test.cc plays/leases_test.cc plays/members_test.cc plays/memory_test.cc
          plays/catching_up_test.cc plays/deadlines_test.cc plays/failover_test.cc
          plays/half_alive_test.cc plays/downtime_test.cc plays/durable_voters_test.cc
          plays/resumed_node_test.cc plays/resumed_owners_test.cc plays/lone_owners_test.cc
          plays/slow_disks_test.cc plays/stopping_voters_test.cc
          plays/life_cycle_test.cc plays/fixed_options_test.cc plays/idle_followers_test.cc
          plays/frozen_clocks_test.cc plays/guards_test.cc
          plays/reads_test.cc plays/recovery_test.cc plays/votes_test.cc plays/cache_test.cc
          workloads/history_test.cc plays/restarted_users_test.cc
          plays/subscriber_counts_test.cc plays/small_rooms_test.cc plays/no_op_writes_test.cc
          plays/visits_test.cc plays/slow_receivers_test.cc plays/flushes_test.cc
          plays/clones_test.cc plays/slow_members_test.cc
          plays/many_members_test.cc plays/two_histories_test.cc
          plays/measured_outages_test.cc
  DEPENDS sim SLOW_IF_SANITIZED MORE)
ram_test(NAME sim_fleet SOURCES fleet/costs_test.cc fleet/standbys_test.cc
  DEPENDS sim SLOW_IF_SANITIZED MORE)

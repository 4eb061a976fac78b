ram_layer(NAME node
  SOURCES core_apply.cc core_blocking.cc core_disk.cc core_propose.cc core_shards.cc
          core_lead.cc core_membership.cc core_pass.cc core_reads.cc core_receive.cc
          core_reservations.cc core_room.cc core_time.cc local_node.cc node_core.cc outbox.cc
          blocking/waiters.cc blocking/waiters_writes.cc
          ephemeral/ephemeral_keys.cc ephemeral/loss_watch.cc ephemeral/sweep.cc
          expiry/cluster_clock.cc expiry/expiry.cc expiry/overdue_keys.cc
          listeners/listeners.cc listeners/paged_history.cc listeners/subscriber_counts.cc
          listeners/delta_history.cc
          membership/admin_requests.cc membership/administration.cc membership/admission.cc
          membership/cluster_level.cc membership/founding.cc membership/founding_report.cc
          membership/crash_notices.cc membership/description_changes.cc
          membership/shared_options.cc
          membership/failover.cc membership/fixed_options.cc membership/incarnations.cc
          membership/hand_over.cc membership/joining.cc membership/levels.cc
          membership/bootstrap_check.cc membership/staying.cc membership/succession.cc
          membership/membership.cc membership/membership_changes.cc membership/membership_leaving.cc
          membership/meetings.cc membership/membership_identity.cc membership/old_members.cc
          membership/other_clusters.cc membership/quorum_recovery.cc membership/recovery.cc
          membership/restart.cc membership/voter_rules.cc
          membership/askers.cc membership/last_copy.cc membership/pair.cc
          membership/own_list.cc membership/rivals.cc
          memory/growth.cc memory/memory_budget.cc memory/memory_gate.cc memory/memory_limit.cc
          memory/bounds.cc memory/compactor.cc memory/oldest_keys.cc memory/usage_sharing.cc
          peer/member_description.cc peer/peer_message.cc peer/peers.cc
          persistence/disk_reports.cc persistence/leader_disk.cc persistence/persistence.cc
          persistence/replay.cc persistence/snapshot_saver.cc persistence/snapshot_schedule.cc
          persistence/log_admission.cc persistence/stored_values.cc
          progress/availability.cc progress/availability_delay.cc progress/availability_report.cc
          progress/availability_probe.cc progress/lease_backoffs.cc progress/member_progress.cc
          reads/applied_waits.cc reads/fences.cc reads/leases.cc reads/read_gate.cc
          reads/pending_records.cc reads/round_trips.cc reads/touched_keys.cc reads/waiting_reads.cc
          reads/pending_range.cc reads/recent_keys.cc reads/round_voters.cc
          report/lost_quorum.cc report/other_history.cc
          report/clock_report.cc report/cluster_view.cc report/event_watch.cc report/names.cc
          report/findings.cc report/reporter.cc report/server_notes.cc report/text.cc
          report/flush_log.cc report/rejections.cc report/verdict.cc
          report/obstacles.cc progress/receiver_wait.cc
          shards/repair_plan.cc
          shards/restore_plan.cc
          shards/contacts.cc shards/definitions_digest.cc shards/slot_sweep.cc
          shards/copies.cc shards/hints.cc shards/parent_search.cc shards/publish_forwarding.cc
          shards/shard_log.cc shards/shard_requests.cc shards/split.cc
          snapshots/backpressure.cc snapshots/log_claims.cc snapshots/remains.cc
          snapshots/data_drop.cc snapshots/log_floor.cc
          snapshots/snapshot_fetch.cc snapshots/snapshot_transfer.cc snapshots/state_transfer.cc
          writes/work_estimate.cc
          writes/own_records.cc writes/own_reservations.cc writes/replication_waits.cc
          writes/reservation_grants.cc persistence/logged_users.cc persistence/rescue.cc
          core_no_ops.cc writes/no_op_writes.cc
          membership/admission_joining.cc membership/admission_leaving.cc
          membership/admission_votes.cc report/fleet_notes.cc
  DEPENDS changes channels owners consensus disk lease machine store base)
# Quick tests of single classes. The next program has the simulated clusters and the slower tests.
ram_test(NAME node_parts
  SOURCES ephemeral/ephemeral_keys_test.cc expiry/cluster_clock_test.cc
          membership/admin_requests_test.cc membership/bootstrap_check_test.cc
          membership/recovery_test.cc peer/peer_message_test.cc persistence/stored_values_test.cc
          progress/member_progress_test.cc reads/fences_test.cc report/event_watch_test.cc
          report/memory_pressure_test.cc report/server_notes_test.cc report/state_times_test.cc
          snapshots/remains_test.cc snapshots/state_transfer_test.cc writes/own_records_test.cc
          writes/replication_waits_test.cc
  DEPENDS node)
ram_test(NAME node
  SOURCES core_channels_test.cc core_ephemeral_test.cc core_expiry_test.cc core_health_test.cc
          core_hostile_test.cc core_joiners_test.cc core_leases_test.cc core_levels_test.cc
          core_long_values_test.cc core_members_test.cc core_memory_test.cc core_receivers_test.cc
          core_records_test.cc core_recovery_test.cc core_survivors_test.cc core_upkeep_test.cc
          core_relay_test.cc core_reservations_test.cc core_watches_test.cc node_core_test.cc
          core_contact_test.cc core_identity_test.cc core_split_test.cc outbox_test.cc
          core_room_test.cc blocking/waiters_test.cc listeners/string_history_test.cc
          membership/admission_test.cc memory/compactor_test.cc memory/memory_gate_test.cc
          shards/repair_plan_test.cc progress/receiver_wait_test.cc reads/pending_range_test.cc
          reads/read_gate_test.cc snapshots/log_claims_test.cc writes/work_estimate_test.cc
          persistence/rescue_test.cc core_barriers_test.cc
  OPTIMISED core_states_test.cc membership/founding_test.cc
            ../disk/testing/simulated_file_system.cc
  DEPENDS node TIMEOUT 180 MORE)

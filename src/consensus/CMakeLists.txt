ram_layer(NAME consensus
          SOURCES candidate_wait.cc configuration_codec.cc election_turn.cc engine.cc
                  engine_values.cc entry_log.cc flow.cc message_codec.cc replica.cc
                  replica_inside.cc safeguards.cc saved_state.cc sync_queue.cc
          DEPENDS base PRIVATE_THIRD_PARTY ram::libraft)

ram_test(NAME consensus
  SOURCES entry_log_test.cc message_codec_test.cc replica_hostile_test.cc replica_sim_test.cc
          replica_test.cc safeguards_test.cc sync_queue_test.cc
          candidate_wait_test.cc testing/replica_sim.cc testing/test_cluster.cc
  DEPENDS consensus TIMEOUT 240
  MORE_SUITES ReplicaSim)

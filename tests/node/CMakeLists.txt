eddy_test(node_test IN node_test
  SOURCES background_budget_test.cc bucket_test.cc edit_queue_test.cc edit_test.cc forward_test.cc get_test.cc gossip_test.cc
          read_run_test.cc
          handover_test.cc hint_test.cc layout_log_test.cc layout_stage_test.cc layout_vote_test.cc lease_test.cc machines_test.cc move_holds_test.cc
          membership_test.cc put_test.cc read_choice_test.cc reaper_test.cc recent_requests_test.cc release_expired_test.cc
          restore_test.cc session_test.cc settings_test.cc slow_replicas_test.cc staleness_test.cc sync_test.cc topology_test.cc
          common_format_test.cc executor_test.cc large_partition_test.cc sliced_commands_test.cc
          dropped_hints_test.cc receipts_test.cc regions_test.cc
          database_log_test.cc transaction_group_test.cc transaction_op_test.cc transaction_pause_test.cc waiting_room_test.cc
          leader_choice_test.cc link_monitor_test.cc node_health_test.cc leadership_test.cc overwrite_test.cc parked_requests_test.cc write_router_test.cc
          cluster_clock_test.cc caches_test.cc command_ids_test.cc log_pages_test.cc transaction_queues_test.cc voted_chunks_test.cc
  LINKS eddy_node)

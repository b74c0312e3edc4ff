eddy_test(node_test IN node_test
  SOURCES background/background_budget_test.cc routing/bucket_test.cc features/commands/edit_queue_test.cc features/commands/edit_test.cc
          routing/forward_test.cc quorum/get_test.cc cluster/gossip_test.cc
          features/commands/reads/read_run_test.cc
          background/handover_test.cc hinted_handoff/hint_test.cc cluster/layout_log_test.cc cluster/layout_stage_test.cc
          cluster/layout_vote_test.cc quorum/lease_test.cc quorum/machines_test.cc features/log/move_holds_test.cc
          cluster/membership_test.cc quorum/put_test.cc routing/read_choice_test.cc tombstones/reaper_test.cc quorum/recent_requests_test.cc
          tombstones/removal_rounds_test.cc tombstones/release_expired_test.cc
          quorum/drafts_test.cc quorum/restore_test.cc quorum/second_zone_test.cc quorum/write_context_test.cc
          quorum/session_test.cc cluster/settings_test.cc quorum/slow_replicas_test.cc routing/staleness_test.cc
          anti_entropy/sync_test.cc routing/replica_change_test.cc routing/topology_test.cc
          cluster/common_format_test.cc features/commands/executor_test.cc anti_entropy/large_partition_test.cc
          features/commands/sliced_commands_test.cc
          features/regions/dropped_hints_test.cc features/leaders/receipts_test.cc features/regions/regions_test.cc
          features/log/database_log_test.cc features/commands/transactions/transaction_group_test.cc
          features/commands/transactions/transaction_op_test.cc
          features/commands/blocking/waiting_room_test.cc
          features/leaders/leader_choice_test.cc health/link_monitor_test.cc health/node_health_test.cc features/leaders/leadership_test.cc
          quorum/overwrite_test.cc routing/parked_requests_test.cc features/leaders/write_router_test.cc
          cluster/cluster_clock_test.cc features/caches/caches_test.cc features/leaders/command_ids_test.cc
          features/log/messages/log_pages_test.cc features/commands/transactions/transaction_queues_test.cc
          features/commands/chunks/voted_chunks_test.cc
          hinted_handoff/fallbacks_test.cc quorum/read_repair_test.cc moves/partition_mover_test.cc
  LINKS eddy_node
  DEEP LayoutVote.ChoosesOneLayoutWhateverHappens All/LayoutVoteJudged)

find_library(ZSTD_LIBRARY zstd REQUIRED)
eddy_library(eddy_node
  SOURCES background.cc core.cc health_keeper.cc layout_follower.cc leader_hooks.cc node.cc operation.cc operations.cc quorum_path.cc
          readiness.cc request_router.cc request_steps.cc tombstone_witness.cc write_notes.cc
          anti_entropy/anti_entropy.cc anti_entropy/mender.cc anti_entropy/segment.cc anti_entropy/sync_exchange.cc
          anti_entropy/sync_page.cc anti_entropy/sync_row.cc anti_entropy/sync_server.cc anti_entropy/syncing.cc anti_entropy/tree_build.cc
          anti_entropy/tree_comparison.cc anti_entropy/narrowing.cc
          background/background_budget.cc background/errand.cc background/handover.cc background/parcel.cc background/partition_scan.cc
          background/scrubber.cc
          health/link_monitor.cc health/node_health.cc health/peers.cc health/stall_window.cc
          hinted_handoff/fallbacks.cc hinted_handoff/hint_delivery.cc hinted_handoff/hint_notices.cc
          moves/epoch_fence.cc moves/move_notices.cc moves/partition_mover.cc
          quorum/actor_lease.cc quorum/batch_write.cc quorum/drafts.cc quorum/disk_generation.cc quorum/get_answer.cc quorum/get_op.cc quorum/lease_keeper.cc
          quorum/overwrite.cc quorum/put_op.cc quorum/read_repair.cc quorum/recent_requests.cc quorum/second_zone.cc quorum/served_op.cc quorum/shown_record.cc
          quorum/write_context.cc quorum/writes.cc
          routing/bucket.cc routing/bucket_regions.cc routing/coordinator_choice.cc routing/forward_op.cc routing/lost_data.cc
          routing/parked_requests.cc routing/read_choice.cc routing/restore_locks.cc routing/staleness.cc routing/staleness_target.cc
          routing/topology.cc
          tombstones/fences.cc tombstones/garbage_scan.cc tombstones/reaper.cc tombstones/reaper_finding.cc tombstones/sweep.cc
          tombstones/removal_rounds.cc
          features/caches/caches.cc features/caches/evictor.cc features/caches/key_uses.cc features/caches/use_reports.cc
          features/caches/write_credit.cc
          features/commands/commands.cc features/commands/digest_read.cc features/commands/edit_queue.cc features/commands/executor.cc
          features/commands/key_reader.cc features/commands/key_writer.cc features/commands/lock_waits.cc features/commands/request_kind.cc
          features/commands/run.cc features/commands/sliced_runs.cc features/commands/write_size.cc
          features/commands/blocking/blocked_clients.cc features/commands/blocking/blocking.cc features/commands/blocking/blocking_runs.cc
          features/commands/blocking/waiting_room.cc
          features/commands/chunks/chunk_books.cc features/commands/chunks/chunk_reader.cc features/commands/chunks/collection_runs.cc
          features/commands/chunks/large_command.cc features/commands/chunks/large_request.cc features/commands/chunks/order_builds.cc
          features/commands/chunks/summary_build.cc features/commands/chunks/voted_chunks.cc
          features/commands/commit/commit.cc features/commands/commit/elect_op.cc features/commands/commit/log_commit.cc
          features/commands/commit/quorum_commit.cc features/commands/commit/vote_commit.cc
          features/commands/programs/growth_gate.cc features/commands/programs/long_scripts.cc features/commands/programs/paced_reads.cc
          features/commands/programs/program_evaluator.cc features/commands/programs/program_queues.cc
          features/commands/programs/reply_gate.cc features/commands/programs/slot_snapshot.cc
          features/commands/reads/read_run.cc features/commands/reads/read_runs.cc
          features/commands/transactions/ask.cc features/commands/transactions/finish_op.cc features/commands/transactions/key_trial.cc
          features/commands/transactions/transaction_op.cc features/commands/transactions/transactions.cc
          features/commands/transactions/unsettled_keys.cc
          features/leaders/command_ids.cc features/leaders/confirmations.cc
          features/leaders/hang_detector.cc features/leaders/leader_choice.cc
          features/leaders/leader_path.cc features/leaders/leadership.cc features/leaders/outcome_op.cc features/leaders/receipts.cc
          features/leaders/copy_count.cc features/leaders/full_replicas.cc features/leaders/recent_moves.cc features/leaders/resender.cc
          features/leaders/write_lanes.cc features/leaders/write_router.cc
          features/listing/chunk_page.cc features/listing/dropped_rows.cc features/listing/item_list.cc features/listing/key_count.cc
          features/listing/key_list.cc features/listing/range_page.cc features/listing/row_list.cc routing/row_rules.cc
          features/log/append_op.cc features/log/clearing_sweeps.cc features/log/cold_read.cc features/log/connection_order.cc
          features/log/database_log.cc features/log/database_logs.cc features/log/hot_collections.cc features/log/listings.cc
          features/log/log_entry.cc features/log/log_expiry.cc features/log/log_path.cc features/log/log_writer.cc
          features/log/move_holds.cc features/log/replica_backlog.cc features/log/vote_patches.cc
          features/log/messages/direct_messages.cc features/log/messages/log_messages.cc features/log/messages/log_pages.cc
          features/log/messages/page_reads.cc features/log/messages/reply_records.cc
          features/regions/dropped_hints.cc features/regions/home_reports.cc features/regions/homes.cc
          features/regions/link_window.cc features/regions/outbox.cc features/regions/parcel_receiver.cc features/regions/parcel_sender.cc
          features/regions/recent_patches.cc features/regions/region_lag.cc features/regions/region_queue.cc
          features/regions/region_waits.cc features/regions/regions.cc features/regions/vote_lease.cc
  LINKS eddy_base eddy_cluster eddy_gossip eddy_lattice eddy_ring eddy_storage eddy_types eddy_wire fmt::fmt ${ZSTD_LIBRARY})

# At -O1, g++ 12 mistakes the buffer of a short string in a std::variant for one that is freed.
set_property(SOURCE ${PROJECT_BINARY_DIR}/units/eddy_node_o1.cc PROPERTY COMPILE_OPTIONS -Wno-free-nonheap-object)

add_subdirectory(cluster)

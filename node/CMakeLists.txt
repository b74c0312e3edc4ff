find_library(ZSTD_LIBRARY zstd REQUIRED)
eddy_library(eddy_node
  SOURCES actor_lease.cc bucket.cc core.cc core_layouts.cc core_reaping.cc disk_generation.cc lease_keeper.cc node.cc operation.cc peers.cc
          read_choice.cc restore_locks.cc staleness.cc staleness_target.cc topology.cc
          requests/batch_write.cc requests/chunk_page.cc requests/digest_read.cc requests/elect_op.cc requests/forward_op.cc
          requests/get_answer.cc requests/get_op.cc requests/key_list.cc requests/lost_data.cc requests/operations.cc requests/put_op.cc
          requests/parked_requests.cc requests/recent_requests.cc requests/served_op.cc requests/writes.cc
          commands/transactions/ask.cc commands/blocking/blocked_clients.cc commands/blocking/blocking.cc commands/chunks/chunk_books.cc commands/chunks/chunk_reader.cc
          commands/reads/read_run.cc commands/reads/read_runs.cc
          commands/blocking/blocking_runs.cc commands/chunks/collection_runs.cc commands/lock_waits.cc
          commands/commit/commit.cc commands/commit/log_commit.cc commands/commit/quorum_commit.cc commands/commit/vote_commit.cc
          commands/chunks/large_request.cc commands/long_scripts.cc commands/program_evaluator.cc commands/program_queues.cc commands/paced_reads.cc commands/sliced_runs.cc
          commands/commands.cc commands/edit_queue.cc commands/executor.cc commands/transactions/finish_op.cc commands/key_reader.cc
          commands/key_writer.cc commands/chunks/large_command.cc commands/request_kind.cc commands/run.cc commands/transactions/transaction_op.cc
          commands/transactions/transactions.cc commands/transactions/unsettled_keys.cc commands/blocking/waiting_room.cc
          upkeep/anti_entropy.cc upkeep/background.cc upkeep/background_budget.cc upkeep/errand.cc upkeep/fences.cc
          upkeep/handover.cc upkeep/hint_delivery.cc upkeep/mender.cc upkeep/reaper.cc upkeep/segment.cc upkeep/sync_exchange.cc
          requests/item_list.cc requests/range_page.cc upkeep/dropped_rows.cc upkeep/partition_scan.cc upkeep/summary_build.cc
          commands/transactions/key_trial.cc commands/chunks/voted_chunks.cc commands/chunks/order_builds.cc
          upkeep/sync_page.cc upkeep/sync_row.cc upkeep/sync_server.cc upkeep/syncing.cc upkeep/tree_build.cc upkeep/tree_comparison.cc
          requests/key_count.cc upkeep/garbage_scan.cc upkeep/reaper_finding.cc upkeep/scrubber.cc upkeep/sweep.cc
          core_health.cc leader_choice.cc link_monitor.cc node_health.cc stall_window.cc
          leadership.cc requests/overwrite.cc requests/write_lanes.cc requests/write_notes.cc requests/write_router.cc
          core_failures.cc hang_detector.cc resend/batch_journal.cc resend/crash_recovery.cc resend/outcome_op.cc resend/receipts.cc
          resend/command_ids.cc resend/resender.cc resend/rollback_op.cc
          caches/caches.cc caches/evictor.cc caches/key_uses.cc caches/use_reports.cc caches/write_credit.cc requests/write_size.cc
          log/clearing_sweeps.cc log/cold_read.cc log/listings.cc log/log_pages.cc log/page_reads.cc resend/confirmations.cc
          log/append_op.cc log/connection_order.cc log/hot_collections.cc log/database_log.cc log/database_logs.cc log/log_entry.cc log/log_writer.cc
          commands/reply_gate.cc log/direct_messages.cc log/move_holds.cc
          log/log_expiry.cc log/log_messages.cc log/reply_records.cc log/vote_patches.cc
          log/replica_backlog.cc requests/shown_record.cc
          bucket_regions.cc regions/homes.cc regions/outbox.cc regions/parcel.cc regions/parcel_receiver.cc regions/parcel_sender.cc
          regions/dropped_hints.cc regions/region_lag.cc regions/region_queue.cc regions/region_waits.cc regions/regions.cc
          regions/far_sends.cc regions/home_reports.cc regions/link_window.cc regions/recent_patches.cc regions/vote_lease.cc
  LINKS eddy_base eddy_cluster eddy_gossip eddy_lattice eddy_ring eddy_storage eddy_types eddy_wire fmt::fmt ${ZSTD_LIBRARY})

# At -O1, g++ 12 mistakes the buffer of a short string in a std::variant for one that is freed.
set_property(SOURCE ${PROJECT_BINARY_DIR}/units/eddy_node_o1.cc PROPERTY COMPILE_OPTIONS -Wno-free-nonheap-object)

add_subdirectory(cluster)

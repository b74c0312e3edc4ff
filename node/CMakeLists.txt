eddy_library(eddy_node
  SOURCES actor_lease.cc bucket.cc core.cc core_edits.cc core_large.cc core_layouts.cc core_lease.cc core_programs.cc core_reaping.cc core_transactions.cc core_waiting.cc core_writes.cc node.cc operation.cc peers.cc
          staleness.cc topology.cc
          transaction_pause.cc
          requests/ask.cc requests/blocked_clients.cc requests/chunk_books.cc requests/chunk_scan.cc requests/edit_queue.cc requests/elect_op.cc requests/finish_op.cc requests/forward_op.cc requests/get_answer.cc requests/get_op.cc requests/key_page.cc requests/large_key.cc requests/program_op.cc requests/put_op.cc requests/recent_requests.cc requests/served_op.cc requests/transaction_op.cc requests/waiting_room.cc
          upkeep/anti_entropy.cc upkeep/background.cc upkeep/background_budget.cc upkeep/errand.cc upkeep/fences.cc
          upkeep/handover.cc upkeep/hint_delivery.cc upkeep/mender.cc upkeep/reaper.cc upkeep/segment.cc
          upkeep/sync_exchange.cc upkeep/sync_page.cc upkeep/sync_row.cc upkeep/sync_server.cc upkeep/syncing.cc
          upkeep/tree_build.cc read_choice.cc staleness_target.cc core_opening.cc requests/digest_read.cc
  LINKS eddy_base eddy_cluster eddy_gossip eddy_lattice eddy_ring eddy_storage eddy_types eddy_wire fmt::fmt)

add_subdirectory(cluster)

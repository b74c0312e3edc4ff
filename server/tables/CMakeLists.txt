# Without sockets, because the simulator runs it too.
eddy_library(eddy_tables
  SOURCES backfill.cc catalogue.cc expiry_schedule.cc index_entries.cc index_page.cc
          item_queue.cc item_reader.cc item_requests.cc item_writer.cc receipt_archive.cc restored_items.cc row_range.cc
          shard_mover.cc stream_closing.cc stream_marks.cc stream_reader.cc stream_shard.cc
          table_context.cc table_service.cc table_streams.cc table_walk.cc transaction_group.cc turnstiles.cc
  LINKS eddy_admission eddy_base eddy_insight eddy_items eddy_node eddy_ring eddy_storage eddy_types eddy_wire fmt::fmt)

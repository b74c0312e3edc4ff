find_package(simdjson REQUIRED)
find_package(ZLIB REQUIRED)

# Apart, because they are fuzzed without a node.
eddy_library(eddy_dynamodb_requests
  SOURCES partiql/columns.cc partiql/key_ranges.cc partiql/literals.cc partiql/selection.cc partiql/statement.cc
          partiql/statement_requests.cc partiql/terms.cc partiql/tokens.cc
          requests/api_error.cc requests/attribute_values.cc requests/expressions.cc requests/item_requests.cc requests/json.cc
          requests/key_checks.cc requests/page_requests.cc requests/request_shapes.cc requests/shape.cc requests/table_details.cc
          requests/table_options.cc requests/table_requests.cc requests/stream_names.cc
  LINKS eddy_base eddy_expressions eddy_items eddy_insight fmt::fmt simdjson::simdjson)

eddy_library(eddy_dynamodb
  SOURCES api.cc authenticator.cc caller_identity.cc capacity.cc item_operations.cc missing_features.cc operations.cc
          page_operations.cc table_description.cc
          table_operations.cc table_recovery.cc stream_description.cc stream_operations.cc statement_operations.cc
  LINKS eddy_dynamodb_requests eddy_tables eddy_authority eddy_password ZLIB::ZLIB)

# Without sockets, because the simulator runs it too.
eddy_library(eddy_tables
  SOURCES tables/backfill.cc tables/catalogue.cc tables/expiry_schedule.cc tables/index_entries.cc tables/index_page.cc
          streams/item_queue.cc tables/item_reader.cc tables/item_requests.cc tables/item_writer.cc tables/receipt_archive.cc tables/restored_items.cc tables/row_range.cc
          streams/shard_mover.cc streams/stream_closing.cc streams/stream_marks.cc streams/stream_reader.cc
          streams/stream_shard.cc
          tables/table_context.cc tables/table_service.cc streams/table_streams.cc tables/table_walk.cc tables/transaction_group.cc tables/turnstiles.cc
  LINKS eddy_admission eddy_base eddy_insight eddy_items eddy_node eddy_ring eddy_storage eddy_types eddy_wire fmt::fmt)

eddy_test(storage_test IN core_test
  SOURCES census/census_test.cc features/change_log_test.cc trees/hash_tree_test.cc identity_test.cc migration_test.cc records/key_test.cc
          census/live_tokens_test.cc memory_engine_test.cc records/record_cache_test.cc
          features/log/clearings_test.cc features/log/log_test.cc records/record_codec_test.cc records/record_sketch_test.cc
          records/record_patch_test.cc store_cache_test.cc store_damage_test.cc store_fetch_test.cc store_test.cc
          store_hint_notes_test.cc
          features/voted/chunk_log_test.cc trees/tree_journal_test.cc
          features/chunk_summaries_test.cc
          records/equal_siblings_test.cc records/lifetime_test.cc records/record_sizes_test.cc staged_writes_test.cc trees/subtrees_test.cc
          trees/tree_filters_test.cc
          turns_test.cc features/undo/undo_log_test.cc features/voted/voted_test.cc
  LINKS eddy_storage)

# Debian's RocksDB is not instrumented, so a thread sanitizer reports races in it that are none.
if(NOT EDDY_SANITIZE MATCHES thread)
  eddy_test(rocks_engine_test IN io_test
    SOURCES golden_test.cc rocks/rocks_engine_test.cc rocks/rocks_memtable_test.cc rocks/rocks_pacer_test.cc
          rocks/salvage/rocks_recovery_test.cc rocks/rocks_rot_test.cc rocks/wal/rocks_crc_test.cc
    rocks/durable_file_test.cc rocks/space/rocks_compactor_test.cc rocks/space/rocks_deletion_test.cc rocks/space/rocks_undo_test.cc
    rocks/wal/rocks_log_padding_test.cc rocks/wal/rocks_log_sizes_test.cc rocks/rocks_options_test.cc rocks/rocks_read_ahead_test.cc
    rocks/rocks_warning_log_test.cc
          rocks/salvage/rocks_salvage_test.cc rocks/rocks_table_format_test.cc
          rocks/rocks_table_files_test.cc rocks/space/rocks_level_sizes_test.cc rocks/space/rocks_replaced_rows_test.cc
    LINKS eddy_rocks_engine eddy_ring
    DEEP RotTest.AWrongByteAnywhereInATableCostsNoMoreThanItsRange LogRotTest.AWrongByteAnywhereInALogIsPutRight)
  target_compile_definitions(io_test PRIVATE EDDY_GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden")
endif()

eddy_test(storage_test IN core_test
  SOURCES census_test.cc change_log_test.cc hash_tree_test.cc identity_test.cc key_test.cc live_tokens_test.cc memory_engine_test.cc record_cache_test.cc
          clearings_test.cc log_test.cc record_codec_test.cc record_sketch_test.cc record_patch_test.cc store_cache_test.cc store_damage_test.cc store_fetch_test.cc store_test.cc
          chunk_log_test.cc
          chunk_summaries_test.cc
          record_sizes_test.cc staged_writes_test.cc subtrees_test.cc
          turns_test.cc undo_log_test.cc voted_test.cc
  LINKS eddy_storage)

# Debian's RocksDB is not instrumented, so a thread sanitizer reports races in it that are none.
if(NOT EDDY_SANITIZE MATCHES thread)
  eddy_test(rocks_engine_test IN io_test
    SOURCES golden_test.cc rocks_engine_test.cc rocks_memtable_test.cc rocks_pacer_test.cc rocks_recovery_test.cc rocks_rot_test.cc rocks_crc_test.cc
    durable_file_test.cc rocks_compactor_test.cc rocks_deletion_test.cc rocks_undo_test.cc
    rocks_log_padding_test.cc rocks_log_sizes_test.cc rocks_options_test.cc rocks_read_ahead_test.cc rocks_salvage_test.cc rocks_table_format_test.cc
    LINKS eddy_rocks_engine eddy_ring)
  target_compile_definitions(io_test PRIVATE EDDY_GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden")
endif()

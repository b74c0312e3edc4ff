eddy_library(eddy_storage
  SOURCES records/apply.cc features/change_log.cc damage.cc features/event_marks.cc fetch.cc trees/hash_tree.cc hints/hint_key.cc
          hints/hint_note.cc
          identity.cc migration.cc features/voted/intent.cc inspection.cc trees/kept_trees.cc records/key.cc memory_engine.cc records/record_cache.cc
          records/record_codec.cc scan.cc
          features/voted/chunk_log.cc
          features/chunk_summaries.cc features/undo/rewound_engine.cc
          features/undo/history_clock.cc features/undo/undo_page.cc features/undo/undo_state.cc features/undo/delete_counts.cc
          features/undo/undo_log.cc features/undo/undo_policy.cc
          records/record_sizes.cc records/record_sketch.cc features/log/clearings.cc features/log/log_outcomes.cc features/log/log_row.cc
          census/live_tokens.cc trees/tree_journal.cc
          trees/invertible_filter.cc trees/tree_filters.cc
          features/outbox_rows.cc features/revoked_rows.cc
          features/voted/outcomes.cc records/record_patch.cc store.cc
          bad_rows.cc buffered_rows.cc cached_records.cc write_observers.cc trees/tree_verbs.cc
          store_writes.cc pending_results.cc store_upkeep.cc trees/tree_keeper.cc turns.cc verb.cc
          features/voted/voted.cc
          census/bucket_directory.cc census/bucket_tally.cc census/census.cc census/census_verb.cc census/live_keys.cc
          census/partition_counts.cc records/lifetime.cc census/token_schedule.cc
  LINKS eddy_types eddy_lattice eddy_base)

# RocksDB apart, so that what is pure can be built and tested without it.
find_package(RocksDB CONFIG REQUIRED)
# rocks/ reads RocksDB's log and table files, replaces its checksum function and supplies a memtable, none of which is a
# stable interface. rocks_engine_test checks them: on Debian 12 (7.8) by default, and on Debian 13 (9.10) in debian13_test.
# It also passes with conda-forge's 8.5. Ubuntu 24.04's 8.9 is accepted because it lies between those.
set(accepted_rocksdb 7.8 8.5 8.9 9.10)
option(EDDY_UNTESTED_ROCKSDB "Build with a version of RocksDB that Eddy was not tested with" OFF)
if(NOT "${RocksDB_VERSION_MAJOR}.${RocksDB_VERSION_MINOR}" IN_LIST accepted_rocksdb AND NOT EDDY_UNTESTED_ROCKSDB)
  list(JOIN accepted_rocksdb ", " accepted_rocksdb)
  message(FATAL_ERROR "Eddy supports RocksDB ${accepted_rocksdb}, but this is ${RocksDB_VERSION}. Run Eddy in containers with "
    "./dev docker up, or configure with -DEDDY_UNTESTED_ROCKSDB=ON and run rocks_engine_test before you store any data.")
endif()
eddy_library(eddy_rocks_engine
  SOURCES rocks/wal/rocks_crc.cc rocks/rocks_directory.cc rocks/rocks_engine.cc rocks/rocks_families.cc rocks/wal/rocks_log_check.cc
          rocks/wal/rocks_log_format.cc rocks/wal/rocks_log_mend.cc
          rocks/rocks_memtable.cc rocks/salvage/rocks_meta_copy.cc rocks/rocks_open.cc rocks/rocks_options.cc
          rocks/rocks_scan_iterators.cc rocks/rocks_warning_log.cc
          rocks/rocks_pacer.cc rocks/salvage/rocks_reclaim.cc rocks/salvage/rocks_recovery.cc rocks/salvage/rocks_salvage.cc
          rocks/wal/rocks_synced_mark.cc rocks/wal/rocks_removals_copy.cc rocks/salvage/rocks_corrupt_files.cc
          rocks/wal/rocks_log_padding.cc rocks/wal/rocks_log_sizes.cc rocks/rocks_table_format.cc rocks/salvage/rocks_table_scan.cc
          rocks/salvage/rocks_reindex.cc rocks/rocks_block_policy.cc rocks/rocks_table_files.cc rocks/space/rocks_level_sizes.cc
          rocks/space/rocks_deletion.cc rocks/rocks_file_contents.cc rocks/rocks_read_ahead.cc
          rocks/durable_file.cc rocks/space/rocks_ballast.cc rocks/space/rocks_compactor.cc rocks/space/rocks_purge.cc
          rocks/space/rocks_undo.cc rocks/space/rocks_obsolete_rows.cc rocks/space/rocks_replaced_rows.cc rocks/rocks_patches.cc
  LINKS eddy_storage RocksDB::rocksdb-shared)

eddy_library(eddy_storage
  SOURCES apply.cc change_log.cc damage.cc fetch.cc hash_tree.cc hint_key.cc identity.cc intent.cc inspection.cc kept_trees.cc key.cc memory_engine.cc record_cache.cc record_codec.cc scan.cc
          outcomes.cc record_patch.cc store.cc store_upkeep.cc tree_keeper.cc turns.cc verb.cc voted.cc
          bucket_tally.cc census.cc census_verb.cc lifetime.cc token_schedule.cc
  LINKS eddy_types eddy_lattice eddy_base)

# RocksDB apart, so that what is pure can be built and tested without it.
find_package(RocksDB CONFIG REQUIRED)
eddy_library(eddy_rocks_engine
  SOURCES rocks/rocks_crc.cc rocks/rocks_directory.cc rocks/rocks_engine.cc rocks/rocks_families.cc rocks/rocks_log_check.cc rocks/rocks_log_format.cc rocks/rocks_log_mend.cc
          rocks/rocks_memtable.cc rocks/rocks_meta_copy.cc rocks/rocks_open.cc rocks/rocks_options.cc rocks/rocks_pacer.cc rocks/rocks_reclaim.cc rocks/rocks_recovery.cc rocks/rocks_salvage.cc rocks/rocks_synced_mark.cc
          rocks/rocks_ballast.cc rocks/rocks_compactor.cc rocks/rocks_obsolete_rows.cc
  LINKS eddy_storage RocksDB::rocksdb-shared)

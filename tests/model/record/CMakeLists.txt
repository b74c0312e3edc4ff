eddy_test(record_test IN core_test
  SOURCES failures_test.cc laws_test.cc record_test.cc
          metadata_test.cc seen_test.cc
  LINKS eddy_gossip eddy_lattice eddy_storage)

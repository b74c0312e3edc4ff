eddy_test(base_test IN io_test
  SOURCES bytes_test.cc command_test.cc figures_test.cc glob_test.cc histogram_test.cc hybrid_clock_test.cc moving_percentile_test.cc
    flat_map_test.cc hash_index_test.cc short_less_test.cc random_test.cc text_test.cc json_limits_test.cc
  LINKS eddy_base)

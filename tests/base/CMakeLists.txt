eddy_test(base_test IN io_test
  SOURCES bytes_test.cc text/command_test.cc text/figures_test.cc text/glob_test.cc histogram_test.cc hybrid_clock_test.cc
          moving_percentile_test.cc
    flat_map_test.cc hash_index_test.cc text/short_less_test.cc random_test.cc text/text_test.cc text/text_decoder_test.cc
    text/encodings_test.cc text/json_limits_test.cc
  LINKS eddy_base)

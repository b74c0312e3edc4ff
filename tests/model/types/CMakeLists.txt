eddy_test(data_types_test IN core_test
  SOURCES chunked_key_test.cc common_subsequence_test.cc conditional_test.cc edit_series_test.cc geohash_test.cc
          list_position_test.cc merge_test.cc number_test.cc registers_test.cc reply_test.cc stream_test.cc transfer_test.cc
          string_notes_test.cc chunk_ranks_test.cc score_order_test.cc
  LINKS eddy_storage eddy_types)

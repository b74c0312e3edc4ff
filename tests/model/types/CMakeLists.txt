eddy_test(data_types_test IN core_test
  SOURCES chunks/chunked_key_test.cc chunks/list_walk_test.cc chunks/command_work_test.cc
          structures/common_subsequence_test.cc commands/conditional_test.cc edit_series_test.cc
          structures/geohash_test.cc
          structures/list_position_test.cc merge_test.cc structures/number_test.cc structures/registers_test.cc reply_test.cc
          structures/stream_test.cc transfer_test.cc structures/group_position_test.cc structures/blind_update_test.cc
          string_notes_test.cc chunks/chunk_ranks_test.cc structures/score_order_test.cc structures/blind_additions_test.cc
          chunks/deleted_dots_test.cc chunks/doubled_elements_test.cc
  LINKS eddy_storage eddy_types)

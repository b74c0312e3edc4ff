eddy_test(insight_test IN tools_test
  SOURCES collection_json_test.cc doctor_test.cc element_differences_test.cc health_test.cc key_loads_test.cc key_verdict_test.cc recovery_window_test.cc request_times_test.cc safety_test.cc staleness_test.cc tasks_test.cc trace_test.cc transfers_test.cc
          backup_record_test.cc key_walk_test.cc upgrade_test.cc
  LINKS eddy_client eddy_insight)

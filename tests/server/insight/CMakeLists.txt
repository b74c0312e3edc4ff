eddy_test(insight_test IN tools_test
  SOURCES keys/collection_json_test.cc doctor/doctor_test.cc keys/element_differences_test.cc verdict/health_test.cc keys/key_loads_test.cc
          keys/key_verdict_test.cc verdict/recovery_window_test.cc request_times_test.cc verdict/safety_test.cc staleness_test.cc
          tasks_test.cc keys/trace_test.cc transfers_test.cc
          settings/backup_record_test.cc keys/key_walk_test.cc verdict/upgrade_test.cc
  LINKS eddy_client eddy_insight)

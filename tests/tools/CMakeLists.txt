eddy_test(tools_test IN tools_test
  SOURCES backup/store/backup_encryption_test.cc backup/create/backup_fetch_test.cc backup/backup_manifest_test.cc
          backup/catalog/backup_catalog_test.cc
          backup/backup_place_test.cc backup/backup_reader_test.cc
          load/bench_report_test.cc ctl/data/bucket_losses_test.cc backup/bucket_settings_test.cc ctl/diagnose/bundle_test.cc
          chaos/chaos_judge_test.cc chaos/chaos_order_test.cc chaos/chaos_plan_test.cc
          chaos/chaos_availability_test.cc chaos/chaos_processes_test.cc chaos/chaos_queue_judge_test.cc
          chaos/chaos_report_test.cc backup/export/export_test.cc backup/export/import_test.cc json_input_test.cc
          backup/export/json_lines_test.cc backup/export/json_reader_test.cc
          load/key_chooser_test.cc backup/export/line_reader_test.cc backup/export/load_commands_test.cc load/load_mix_test.cc
          load/load_protocol_test.cc
          load/load_schedule_test.cc load/load_tally_test.cc migrate/redis_cluster_test.cc migrate/riak_answer_test.cc migrate/url_test.cc
          load/permutation_test.cc ctl/progress_test.cc load/rates_test.cc rdb/file_test.cc rdb/value_test.cc rdb/writer.cc
          backup/restore/restore_settings_test.cc backup/restore/restore_test.cc backup/round_trip_test.cc run_program_test.cc
          backup/store/s3_config_test.cc backup/transfer/object_reuse_test.cc ctl/shell_test.cc
          backup/restore/backup_rewind_test.cc tables/json_parts_test.cc migrate/http_client_test.cc ctl/terminal_text_test.cc
          ctl/wrap_test.cc load/zipfian_test.cc
  LINKS eddy_tools eddy_rdb)
eddy_python_test(cli_bench_test SCRIPT cli_bench_test.py COST 10)
eddy_python_test(cert_test SCRIPT cert_test.py)
eddy_python_test(cli_export_test SCRIPT cli_export_test.py)
eddy_python_test(cli_restore_test SCRIPT cli_restore_test.py COST 15)
eddy_python_test(cli_risks_test SCRIPT cli_risks_test.py)
eddy_python_test(cli_databases_test SCRIPT cli_databases_test.py)
eddy_python_test(released_scripts_test SCRIPT released_scripts_test.py)
eddy_python_test(cli_secured_test SCRIPT cli_secured_test.py)
eddy_python_test(cli_safety_test SCRIPT cli_safety_test.py)
eddy_python_test(cli_people_test SCRIPT cli_people_test.py)
eddy_python_test(cli_tables_test SCRIPT cli_tables_test.py COST 25)
eddy_python_test(cli_test SCRIPT cli_test.py)
eddy_python_test(shell_test SCRIPT shell_test.py)
eddy_python_test(doc_commands_test SCRIPT doc_commands_test.py COST 15)
eddy_python_test(package_test SCRIPT package_test.py ARGS ${CMAKE_BINARY_DIR} LONG)
target_compile_definitions(tools_test PRIVATE EDDY_RDB_DATA="${CMAKE_CURRENT_SOURCE_DIR}/rdb/data")
eddy_python_test(reference_test SCRIPT reference_test.py QUICK)
eddy_python_test(dev_tiers_test SCRIPT dev_tiers_test.py ARGS ${CMAKE_BINARY_DIR})
eddy_python_test(local_cluster_test SCRIPT local_cluster_test.py)
eddy_python_test(python_runner_test SCRIPT python_runner_test.py)
add_subdirectory(bench)

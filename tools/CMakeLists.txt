find_package(CLI11 CONFIG REQUIRED)
find_library(CSV_LIBRARY csv REQUIRED)
find_package(CURL REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(pugixml CONFIG REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(EDIT REQUIRED IMPORTED_TARGET libedit)
find_package(simdjson REQUIRED)
find_package(ZLIB REQUIRED)

# The simulator restores with it too.
eddy_library(eddy_backup_reader SOURCES backup/backup_reader.cc
          LINKS eddy_storage eddy_ring eddy_base fmt::fmt nlohmann_json::nlohmann_json)

eddy_library(eddy_tools
  SOURCES report_page.cc run_program.cc
          backup/create/backup_check.cc backup/create/backup_fetch.cc backup/backup_folder.cc backup/backup_manifest.cc
          backup/create/backup_transfer.cc backup/bucket_settings.cc backup/copied_directories.cc
          backup/export/export.cc backup/export/import.cc backup/export/json_lines.cc backup/export/json_reader.cc
          backup/export/key_source.cc backup/export/line_reader.cc backup/restore/record_parts.cc backup/restore/restore.cc
          backup/restore/returned_record.cc
          backup/restore/restore_comparer.cc backup/restore/restore_requests.cc backup/restore/restore_tally.cc
          backup/restore/restore_work.cc backup/restore/restore_writer.cc
          ctl/cluster_access.cc ctl/confirm.cc
          backup/create/backup_cut.cc backup/typed_time.cc backup/work_folder.cc backup/restore/restore_settings.cc
          backup/backup_history.cc backup/covered_times.cc backup/history_summary.cc
          backup/restore/rewound_nodes.cc
          backup/catalog/backup_marks.cc backup/catalog/backup_notes.cc backup/catalog/bucket_sources.cc
          backup/catalog/backup_order.cc backup/catalog/cluster_lineage.cc
          backup/export/shown_values.cc
          chaos/chaos_cluster.cc chaos/chaos_docker.cc chaos/chaos_judge.cc chaos/chaos_machines.cc chaos/chaos_plan.cc
          chaos/chaos_processes.cc chaos/chaos_report.cc chaos/chaos_run.cc chaos/chaos_workload.cc
          chaos/chaos_availability.cc chaos/chaos_carts.cc chaos/chaos_probes.cc
          chaos/chaos_queue_judge.cc chaos/chaos_queues.cc chaos/chaos_tables.cc tables/json_parts.cc tables/table_api.cc
          ctl/admin_json.cc ctl/diagnose/bundle.cc ctl/cluster_terms.cc ctl/command.cc ctl/command_again.cc ctl/command_tree.cc
          ctl/completion.cc ctl/each_member.cc ctl/exit_code.cc ctl/interrupt.cc
          ctl/cluster/member_calls.cc ctl/cluster/neighbour.cc ctl/output.cc ctl/progress.cc
          ctl/data/bucket_rule_calls.cc ctl/data/lost_bucket_calls.cc
          ctl/session.cc ctl/cluster/settings_calls.cc ctl/shell.cc ctl/data/staleness_calls.cc ctl/verb.cc ctl/wait.cc
          load/bench_report.cc load/demo_load.cc load/key_chooser.cc load/load_mix.cc load/load_protocol.cc
          load/load_run.cc load/load_schedule.cc load/load_socket.cc load/load_tally.cc load/permutation.cc
          load/process_cpu.cc load/rates.cc load/zipfian.cc
          migrate/http_client.cc migrate/rdb_source.cc migrate/redis_client.cc migrate/redis_source.cc migrate/riak_answer.cc
          migrate/riak_source.cc migrate/socket.cc migrate/url.cc
          migrate/content_encoding.cc migrate/name_spool.cc migrate/redis_cluster.cc migrate/redis_scan.cc migrate/redis_servers.cc
          migrate/source_file.cc migrate/riak_data_types.cc
          migrate/columns/column_keys.cc migrate/columns/column_source.cc migrate/columns/csv_reader.cc ctl/rows/index_marks.cc
          backup/export/collection_pager.cc ctl/data/bucket_losses.cc
          backup/export/load_commands.cc chaos/chaos_order.cc chaos/chaos_transactions.cc ctl/wrap.cc ctl/terminal_text.cc json_input.cc
          backup/backup_location.cc backup/backup_place.cc backup/folder_place.cc backup/repository.cc
          backup/repository_copy.cc backup/repository_place.cc
          backup/store/directory_store.cc backup/store/encryption.cc backup/store/s3_client.cc backup/store/s3_config.cc
          backup/create/background_verifier.cc backup/create/backup_coverage.cc backup/create/backup_creation.cc
          backup/create/backup_members.cc
          backup/create/backup_reports.cc backup/create/backup_service.cc backup/create/backup_verification.cc
          backup/store/aws_login.cc backup/store/aws_profile.cc backup/store/s3_signature.cc
          backup/store/s3_store.cc backup/store/store_lease.cc backup/store/s3_object_lock.cc
          backup/export/key_claims.cc backup/restore/key_account.cc backup/restore/restore_decision.cc backup/restore/restore_lease.cc
          backup/restore/value_summary.cc
          backup/place_memory.cc backup/store/connection_pool.cc backup/store/object_store.cc backup/store/transfer_pool.cc
          backup/transfer/file_download.cc backup/transfer/kept_download.cc backup/transfer/object_reuse.cc
          backup/restore/record_queue.cc backup/restore/restored_item.cc
  LINKS eddy_backup_reader eddy_rdb eddy_client eddy_insight eddy_items eddy_rocks_engine eddy_storage eddy_types eddy_wire eddy_ring eddy_base CLI11::CLI11 nlohmann_json::nlohmann_json PkgConfig::EDIT Threads::Threads)
target_link_libraries(eddy_tools PRIVATE simdjson::simdjson ZLIB::ZLIB ${CSV_LIBRARY})
target_link_libraries(eddy_tools PUBLIC eddy_version)
target_link_libraries(eddy_tools PUBLIC eddy_access eddy_settings)
target_link_libraries(eddy_tools PUBLIC eddy_password CURL::libcurl OpenSSL::Crypto pugixml::pugixml)

eddy_library(eddy_table_tools
  SOURCES tables/access_key_commands.cc tables/export_files.cc tables/import_records.cc tables/table_commands.cc
          tables/table_export.cc tables/table_import.cc tables/table_restore.cc tables/table_settings.cc
          tables/table_stream.cc tables/table_tail.cc
  LINKS eddy_tools eddy_items ZLIB::ZLIB)

eddy_library(eddy_commands
  SOURCES ctl/backup/backup_commands.cc ctl/diagnose/bench_command.cc ctl/cluster/region_commands.cc ctl/cluster/linearizable_regions.cc ctl/data/bucket_change.cc
          ctl/data/bucket_commands.cc ctl/cluster/cert_commands.cc ctl/cluster/change_commands.cc ctl/cluster/layout_plan.cc
          ctl/cluster/replica_plan.cc ctl/cluster/free_space.cc ctl/diagnose/chaos_command.cc
          ctl/backup/restored_losses.cc ctl/cluster/accept_loss.cc ctl/data/bucket_drop.cc ctl/data/database_changes.cc
          ctl/data/log_removal.cc
          ctl/backup/restore_pass.cc ctl/backup/restore_plan.cc ctl/backup/restore_report.cc ctl/backup/restore_source.cc
          ctl/backup/restore_time.cc ctl/backup/restore_choice.cc ctl/backup/pin_commands.cc
          ctl/backup/held_keys.cc ctl/backup/live_keys.cc ctl/backup/restore_recorder.cc ctl/backup/restore_records.cc
          ctl/cluster/wait_command.cc
          ctl/cluster/cluster_commands.cc ctl/cluster/config_command.cc ctl/diagnose/debug_command.cc ctl/diagnose/doctor_command.cc
          ctl/backup/export_command.cc ctl/diagnose/fault_commands.cc ctl/cluster/hint_commands.cc ctl/diagnose/history_command.cc
          ctl/backup/import_command.cc ctl/backup/import_delete.cc ctl/backup/import_functions.cc ctl/backup/import_run.cc
          ctl/data/key_commands.cc ctl/cluster/member_commands.cc ctl/cluster/repair_commands.cc
          ctl/cluster/compact_command.cc ctl/cluster/upgrade_commands.cc
          ctl/data/keys_command.cc ctl/backup/restore_command.cc ctl/cluster/rotate_command.cc ctl/cluster/leader_commands.cc
          ctl/cluster/ring_command.cc ctl/cluster/settings_commands.cc ctl/shell_command.cc ctl/data/siblings_command.cc
          ctl/diagnose/slow_command.cc ctl/cluster/task_commands.cc ctl/data/transaction_command.cc
          ctl/data/bucket_list_command.cc ctl/data/recovery_calls.cc ctl/data/bucket_properties.cc ctl/data/bucket_usage.cc
          ctl/data/occupied_buckets.cc ctl/backup/restore_cluster.cc
          ctl/diagnose/top_command.cc ctl/diagnose/top_keys.cc ctl/cluster/transfers_command.cc ctl/cluster/user_commands.cc
          ctl/data/other_buckets.cc ctl/data/watch_command.cc
          ctl/rows/index_check.cc ctl/rows/index_repair_command.cc ctl/rows/range_commands.cc
  LINKS eddy_table_tools eddy_tools eddy_access eddy_password eddy_rocks_engine)

# These commands have private names that the library also uses, so they cannot share its unit.
eddy_program(eddyctl
  SOURCES ctl/eddyctl.cc ctl/diagnose/demo_command.cc ctl/diagnose/explain_command.cc ctl/diagnose/inspect_command.cc
          ctl/diagnose/trace_command.cc
  LINKS eddy_commands)
eddy_link_optimised_first(eddyctl eddy_tools)

add_subdirectory(bench)

eddy_test(server_test IN server_test
  SOURCES admin_buckets_test.cc admin_looks_test.cc admin_process_test.cc admin_test.cc admission_test.cc authority_test.cc
          backup_keeper_test.cc change_desk_test.cc change_tail_test.cc client_memory_test.cc cluster_answers_test.cc
          cluster_buckets_test.cc command_line_test.cc config_test.cc disk_monitor_test.cc exposure_test.cc fault_table_test.cc
          file_plan_test.cc gossip_door_test.cc http_changes_test.cc http_door_test.cc input_age_test.cc quorum_view_test.cc inspector_test.cc
          json_input_test.cc key_lister_test.cc key_samples_test.cc key_tracer_test.cc log_sink_test.cc member_rounds_test.cc
          memory_plan_test.cc metrics_test.cc native_door_test.cc node_events_test.cc peer_transport_test.cc process_test.cc
          readiness_log_test.cc refusals_test.cc reload_test.cc request_history_test.cc shutdown_test.cc space_reclaimer_test.cc
          resp_steps_test.cc store_runner_test.cc sync_thread_test.cc task_test.cc tcp_test.cc watchdog_test.cc
          admission_stage_test.cc reply_memory_test.cc announcement_test.cc
          call_relay_test.cc large_reads_test.cc resolver_test.cc socket_batch_test.cc
          memory_governor_test.cc reader_pool_test.cc
          http_reader_test.cc expiry_timers_test.cc held_events_test.cc route_policy_test.cc
          table_streams_test.cc undo_keeper_test.cc
  LINKS eddy_server)
add_subdirectory(auth)
add_subdirectory(dynamodb)
add_subdirectory(insight)
add_subdirectory(script)
add_subdirectory(verdict)
add_subdirectory(resp)
add_subdirectory(tables)

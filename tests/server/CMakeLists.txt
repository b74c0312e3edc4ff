eddy_test(server_test IN server_test
  SOURCES admin/admin_buckets_test.cc admin/admin_looks_test.cc admin/admin_process_test.cc admin/admin_test.cc memory/admission_test.cc
         
          admin/backup_keeper_test.cc api/changes/change_desk_test.cc api/changes/change_tail_test.cc net/client_memory_test.cc
          admin/cluster_answers_test.cc admin/held_replies_test.cc
          config/background_rate_test.cc
          config/cluster_buckets_test.cc command_line_test.cc config/config_test.cc monitor/disk_monitor_test.cc net/exposure_test.cc
          runtime/fault_table_test.cc
          config/file_plan_test.cc peers/gossip_door_test.cc api/http/http_changes_test.cc api/http/http_door_test.cc net/input_age_test.cc
          api/quorum_view_test.cc store/inspector_test.cc
          api/json_input_test.cc api/key_lister_test.cc metrics/key_samples_test.cc metrics/key_tracer_test.cc
          runtime/log_sink_test.cc admin/member_rounds_test.cc
          config/memory_plan_test.cc metrics/metrics_test.cc api/native/native_door_test.cc monitor/node_events_test.cc
          peers/peer_transport_test.cc process_test.cc
          monitor/readiness_log_test.cc peers/refusals_test.cc reload_test.cc metrics/request_history_test.cc runtime/shutdown_test.cc
          monitor/space_reclaimer_test.cc
          store/store_runner_test.cc store/sync_thread_test.cc runtime/task_test.cc net/tcp_test.cc
          runtime/watchdog_test.cc
          memory/admission_stage_test.cc memory/reply_memory_test.cc api/native/announcement_test.cc
          api/native/call_relay_test.cc memory/large_reads_test.cc peers/resolver_test.cc net/socket_batch_test.cc
          memory/memory_governor_test.cc store/reader_pool_test.cc
          api/http/http_reader_test.cc
          peers/route_policy_test.cc
          api/dynamodb/streams/table_streams_test.cc store/undo_keeper_test.cc store/drop_passes_test.cc
  LINKS eddy_server)
add_subdirectory(auth)
add_subdirectory(api/dynamodb/partiql)
add_subdirectory(insight)
add_subdirectory(verdict)
add_subdirectory(api/redis)
add_subdirectory(api/dynamodb/tables)

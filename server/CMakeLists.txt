find_package(nlohmann_json REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)

# llhttp succeeds http_parser, which is no longer maintained, but Debian 12 does not have it.
add_library(eddy_http_parser INTERFACE)
pkg_check_modules(LLHTTP QUIET IMPORTED_TARGET GLOBAL libllhttp>=9)
if(LLHTTP_FOUND)
  target_link_libraries(eddy_http_parser INTERFACE PkgConfig::LLHTTP)
  target_compile_definitions(eddy_http_parser INTERFACE EDDY_LLHTTP)
else()
  find_library(HTTP_PARSER_LIBRARY http_parser REQUIRED)
  target_link_libraries(eddy_http_parser INTERFACE ${HTTP_PARSER_LIBRARY})
endif()

# Who may do what, which all doors ask.
eddy_library(eddy_authority
  SOURCES auth/authority.cc
  LINKS eddy_access eddy_password eddy_cluster eddy_base fmt::fmt)

# Apart, because scripts write their replies with it too.
eddy_library(eddy_resp_writer SOURCES resp/resp_writer.cc LINKS eddy_base fmt::fmt)
add_subdirectory(auth/acl)
add_subdirectory(dynamodb)
add_subdirectory(insight)
add_subdirectory(script)
add_subdirectory(tables)
eddy_library(eddy_process_figures SOURCES memory/allocator.cc monitor/process_figures.cc)

# The RESP door knows no socket, so it is tested, and fuzzed, without libuv.
eddy_library(eddy_resp
  SOURCES resp/resp_access.cc resp/commands/resp_acl.cc resp/resp_call.cc resp/pubsub/resp_channels.cc resp/resp_clients.cc resp/commands/resp_cluster.cc resp/resp_command.cc resp/commands/resp_connection.cc resp/commands/resp_data.cc
          resp/programs/resp_batch.cc resp/resp_lanes.cc resp/resp_order.cc resp/pubsub/leader_watch.cc
          resp/programs/resp_atomic.cc resp/commands/resp_list_move.cc
          resp/pubsub/shard_interest.cc resp/pubsub/subscriber_counts.cc resp/pubsub/field_expiries.cc field_timers.cc spilled_timers.cc timer_queue.cc resp/pubsub/held_events.cc resp/commands/replica_waits.cc
          resp/commands/resp_eddy.cc resp/resp_error.cc resp/commands/resp_info.cc resp/commands/resp_introspection.cc resp/commands/resp_keyspace.cc resp/commands/resp_many.cc
          resp/commands/resp_bitop.cc resp/commands/resp_set_algebra.cc
          resp/resp_parser.cc resp/resp_pipeline.cc resp/pubsub/resp_pubsub.cc resp/programs/resp_program.cc resp/resp_reply.cc resp/programs/resp_scripts.cc resp/resp_session.cc resp/programs/resp_steps.cc resp/programs/resp_transaction.cc resp/commands/resp_users.cc resp/commands/resp_walk.cc
          resp/resp_secrets.cc
          resp/commands/rdb_pager.cc resp/commands/resp_dump.cc resp/commands/resp_snapshot.cc resp/resp_pause.cc resp/commands/resp_sentinel.cc resp/resp_size_limits.cc resp/resp_statistics.cc
          resp/commands/resp_geo.cc resp/commands/resp_hyperloglog.cc resp/commands/resp_lcs.cc resp/pubsub/resp_monitors.cc resp/commands/resp_move.cc resp/commands/resp_slowlog.cc resp/commands/resp_sort.cc resp/commands/resp_streams.cc resp/programs/resp_blocking.cc resp/commands/resp_config.cc resp/pubsub/resp_events.cc resp/resp_times.cc resp/resp_turns.cc
          resp/commands/sentinel_names.cc resp/commands/stream_failures.cc
          resp/programs/resp_eval.cc resp/programs/resp_functions.cc resp/programs/resp_libraries.cc resp/commands/resp_settings.cc
          resp/pubsub/own_writes.cc resp/pubsub/resp_caching.cc resp/pubsub/resp_tracking.cc resp/programs/resp_wait.cc
          resp/programs/resp_program_run.cc resp/programs/resp_reads.cc resp/programs/resp_script_batch.cc resp/resp_other_commands.cc resp/resp_revocation.cc
  LINKS eddy_authority eddy_access eddy_password eddy_process_figures eddy_base eddy_lattice eddy_node eddy_ring eddy_types eddy_wire eddy_lua eddy_resp_writer
        eddy_insight
        eddy_rdb
        nlohmann_json::nlohmann_json)

# Apart, because the simulator runs the change feed too.
eddy_library(eddy_changes
  SOURCES changes/change_desk.cc changes/change_hub.cc changes/change_position.cc changes/change_question.cc changes/change_tail.cc
          json_input.cc
  LINKS eddy_base eddy_storage eddy_wire eddy_node eddy_insight fmt::fmt nlohmann_json::nlohmann_json)

# Likewise.
eddy_library(eddy_route_policy SOURCES net/route_policy.cc net/tcp_loss.cc net/tunnel_router.cc LINKS eddy_base eddy_ring eddy_wire)
eddy_library(eddy_admission
  SOURCES memory/admission.cc memory/admission_stage.cc memory/followers.cc memory/forwarded_writes.cc memory/large_reads.cc
          memory/reply_memory.cc memory/write_cost.cc
  LINKS eddy_base eddy_ring eddy_storage eddy_wire eddy_node fmt::fmt nlohmann_json::nlohmann_json)

file(GLOB page_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/http/page/*)
set(page ${CMAKE_CURRENT_BINARY_DIR}/page_html.cc)
add_custom_command(
  OUTPUT ${page}
  COMMAND ${CMAKE_COMMAND} -D PAGE=${CMAKE_CURRENT_SOURCE_DIR}/http/page -D OUT=${page} -P ${PROJECT_SOURCE_DIR}/tools/cmake/page.cmake
  DEPENDS ${page_files} ${PROJECT_SOURCE_DIR}/tools/cmake/page.cmake
  COMMENT "Assembling the web console")
# Apart, so that the server's sources need not wait until it is assembled.
eddy_library(eddy_page SOURCES ${page} LINKS eddy_http_parser)

eddy_library(eddy_server
  SOURCES store/backup_keeper.cc auth/door_access.cc store/inspector.cc key_lister.cc monitor/key_samples.cc monitor/key_tracer.cc key_watch.cc monitor/latencies.cc monitor/log_sink.cc monitor/metrics.cc process.cc
          timer_recovery.cc
          store/reader_pool.cc service_manager.cc shard.cc monitor/slow_operations.cc store/store_runner.cc store/sync_thread.cc watchdog.cc
          store/cache_limits.cc store/data_directory.cc event_loop.cc listeners.cc reload.cc shutdown.cc admin/admin_router.cc net/exposure.cc net/peer_network.cc net/tls_gates.cc
          net/busy_beacon.cc
          admin/bucket_rules.cc admin/loss_marker.cc admin/new_losses.cc admin/region_rename.cc
          admin/admin_cancel.cc admin/bucket_moves.cc admin/change_gate.cc admin/change_judge.cc
          admin/admin_compact.cc monitor/space_reclaimer.cc admin/admin_undo.cc store/undo_keeper.cc
          quorum_view.cc
          monitor/disk_monitor.cc monitor/lost_records.cc monitor/monitor.cc monitor/node_events.cc monitor/node_metrics.cc monitor/readiness_log.cc
          admin/admin_backups.cc monitor/last_backup.cc monitor/log_buffer.cc monitor/stream_metrics.cc
          admin/admin.cc admin/admin_changes.cc admin/leader_checks.cc admin/region_checks.cc admin/admin_cluster.cc admin/admin_faults.cc admin/admin_hints.cc admin/admin_keys.cc
          admin/admin_looks.cc admin/admin_process.cc admin/admin_settings.cc admin/admin_slow.cc admin/admin_table.cc admin/admin_tasks.cc admin/cluster_answers.cc admin/member_rounds.cc admin/replica_moves.cc admin/settings_sync.cc admin/settings_waits.cc
          admin/database_use.cc admin/table_checks.cc process_tables.cc
          changes/cache_feed.cc
          config/cluster_buckets.cc config/command_line.cc config/config.cc config/config_environment.cc config/config_file.cc
          config/config_show.cc config/file_plan.cc config/machine_memory.cc config/memory_plan.cc config/seed.cc
          config/database_guards.cc config/service_variables.cc
          http/http_admin.cc http/http_changes.cc http/http_conditions.cc http/http_browser.cc http/http_door.cc http/http_hosts.cc http/http_items.cc http/http_json.cc http/http_keys.cc http/http_kv.cc http/http_message.cc
          http/http_page.cc http/http_tables.cc http/http_transaction.cc
          net/fault_gate.cc net/fault_table.cc net/gossip_door.cc net/handshake.cc net/input_buffer.cc
          net/native_door.cc net/peer_dialling.cc net/peer_transport.cc net/refusals.cc net/socket_address.cc net/tcp_connection.cc
          net/tcp_listener.cc
          net/peer_tunnels.cc net/tunnel_notice.cc net/tunnel_relay.cc
          net/call_relay.cc net/client_memory.cc
          net/announcement.cc net/resolver.cc
          auth/first_user.cc
          config/cores.cc core_processes.cc run_node.cc monitor/event_log.cc fatal_signals.cc
          auth/access_key_settings.cc admin/admin_buckets.cc admin/admin_history.cc monitor/request_history.cc
          memory/memory_governor.cc
          net/connection_batch.cc net/socket_batch.cc
  LINKS eddy_base eddy_gossip eddy_lattice eddy_ring eddy_storage eddy_rocks_engine eddy_wire eddy_cluster eddy_insight eddy_node eddy_authority eddy_resp eddy_route_policy eddy_admission eddy_changes eddy_tables eddy_dynamodb eddy_tls eddy_page
        PkgConfig::UV PkgConfig::URING eddy_http_parser Threads::Threads fmt::fmt)
target_link_libraries(eddy_server PUBLIC eddy_version)

eddy_program(eddyd SOURCES main.cc
  LINKS eddy_server)
eddy_allocator(eddyd)
eddy_link_optimised_first(eddyd eddy_node eddy_storage eddy_types eddy_resp eddy_server eddy_wire eddy_rocks_engine)
# So that the stack trace of a fatal signal has names, also in a stripped program.
set_target_properties(eddyd PROPERTIES ENABLE_EXPORTS ON)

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
  SOURCES auth/authority.cc auth/password_checker.cc
  LINKS eddy_access eddy_password eddy_cluster eddy_base fmt::fmt)

# Apart, because scripts write their replies with it too.
eddy_library(eddy_resp_writer SOURCES api/redis/connection/resp_writer.cc LINKS eddy_base fmt::fmt)
add_subdirectory(auth/acl)
add_subdirectory(api/dynamodb)
add_subdirectory(insight)
add_subdirectory(api/redis/lua)
eddy_library(eddy_process_figures SOURCES memory/allocator.cc metrics/process_figures.cc)

# The RESP door knows no socket, so it is tested, and fuzzed, without libuv.
eddy_library(eddy_resp
  SOURCES api/redis/resp_access.cc api/redis/control/resp_acl.cc api/redis/resp_call.cc api/redis/pubsub/resp_channels.cc
          api/redis/resp_clients.cc api/redis/control/resp_cluster.cc api/redis/resp_command.cc api/redis/control/resp_connection.cc
          api/redis/commands/resp_data.cc
          api/redis/programs/resp_batch.cc api/redis/connection/resp_lanes.cc api/redis/connection/slot_batch.cc
          api/redis/connection/resp_order.cc
          api/redis/pubsub/leader_watch.cc api/redis/pubsub/subscription_queue.cc
          api/redis/programs/resp_atomic.cc api/redis/commands/resp_list_move.cc
          api/redis/pubsub/shard_interest.cc api/redis/pubsub/subscriber_counts.cc api/redis/pubsub/field_expiries.cc
          api/redis/events/field_timers.cc api/redis/events/spilled_timers.cc api/redis/events/timer_queue.cc
          api/redis/pubsub/held_events.cc api/redis/control/replica_waits.cc
          api/redis/commands/resp_eddy.cc api/redis/resp_error.cc api/redis/control/resp_info.cc api/redis/control/resp_introspection.cc
          api/redis/commands/resp_keyspace.cc api/redis/commands/resp_many.cc
          api/redis/commands/resp_bitop.cc api/redis/commands/resp_set_algebra.cc
          api/redis/connection/resp_parser.cc api/redis/connection/resp_pipeline.cc api/redis/pubsub/resp_pubsub.cc
          api/redis/programs/resp_program.cc api/redis/resp_reply.cc api/redis/programs/resp_scripts.cc api/redis/connection/resp_session.cc
          api/redis/programs/resp_steps.cc api/redis/programs/resp_transaction.cc api/redis/control/resp_users.cc
          api/redis/commands/resp_walk.cc
          api/redis/resp_secrets.cc
          api/redis/control/rdb_pager.cc api/redis/commands/resp_dump.cc api/redis/control/resp_snapshot.cc api/redis/resp_pause.cc
          api/redis/control/resp_sentinel.cc api/redis/resp_size_limits.cc api/redis/resp_statistics.cc
          api/redis/commands/resp_geo.cc api/redis/commands/resp_hyperloglog.cc api/redis/commands/resp_lcs.cc
          api/redis/pubsub/resp_monitors.cc api/redis/commands/resp_move.cc api/redis/control/resp_slowlog.cc
          api/redis/commands/resp_sort.cc api/redis/commands/resp_streams.cc api/redis/programs/resp_blocking.cc
          api/redis/control/resp_config.cc api/redis/pubsub/resp_events.cc api/redis/resp_times.cc api/client_turns.cc
          api/redis/control/sentinel_names.cc api/redis/commands/stream_failures.cc
          api/redis/programs/resp_eval.cc api/redis/programs/resp_functions.cc api/redis/programs/resp_libraries.cc
          api/redis/control/resp_settings.cc
          api/redis/pubsub/own_writes.cc api/redis/pubsub/resp_caching.cc api/redis/pubsub/resp_tracking.cc api/redis/programs/resp_wait.cc
          api/redis/programs/resp_put_back.cc
          api/redis/programs/resp_program_run.cc api/redis/programs/resp_reads.cc api/redis/programs/resp_script_batch.cc
          api/redis/resp_other_commands.cc api/redis/resp_revocation.cc
  LINKS eddy_authority eddy_access eddy_password eddy_process_figures eddy_base eddy_lattice eddy_node eddy_ring eddy_types eddy_wire eddy_lua eddy_resp_writer
        eddy_insight
        eddy_rdb
        nlohmann_json::nlohmann_json)

# Apart, because the simulator runs the change feed too.
eddy_library(eddy_changes
  SOURCES api/changes/change_desk.cc api/changes/change_hub.cc api/changes/change_position.cc api/changes/change_question.cc
          api/changes/change_tail.cc
          api/json_input.cc
  LINKS eddy_base eddy_storage eddy_wire eddy_node eddy_insight fmt::fmt nlohmann_json::nlohmann_json)

# Likewise.
eddy_library(eddy_rows
  SOURCES api/rows/command_attempts.cc api/rows/index_reader.cc api/rows/index_writer.cc api/rows/page_builder.cc
          api/rows/row_ranges.cc api/rows/row_service.cc
  LINKS eddy_base eddy_storage eddy_wire eddy_node fmt::fmt)
eddy_library(eddy_route_policy SOURCES peers/route_policy.cc runtime/tcp_loss.cc peers/tunnel_router.cc LINKS eddy_base eddy_ring eddy_wire)
eddy_library(eddy_admission
  SOURCES memory/admission.cc memory/admission_stage.cc memory/followers.cc memory/forwarded_writes.cc memory/large_reads.cc
          memory/reply_memory.cc memory/write_cost.cc
  LINKS eddy_base eddy_ring eddy_storage eddy_wire eddy_node fmt::fmt nlohmann_json::nlohmann_json)

file(GLOB page_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/api/http/page/*)
set(page ${CMAKE_CURRENT_BINARY_DIR}/page_html.cc)
add_custom_command(
  OUTPUT ${page}
  COMMAND ${CMAKE_COMMAND} -D PAGE=${CMAKE_CURRENT_SOURCE_DIR}/api/http/page -D OUT=${page} -P ${PROJECT_SOURCE_DIR}/tools/cmake/page.cmake
  DEPENDS ${page_files} ${PROJECT_SOURCE_DIR}/tools/cmake/page.cmake
  COMMENT "Assembling the web console")
# Apart, so that the server's sources need not wait until it is assembled.
eddy_library(eddy_page SOURCES ${page} LINKS eddy_http_parser)

eddy_library(eddy_server
  SOURCES admin/backup_keeper.cc api/door_access.cc store/inspector.cc api/key_lister.cc metrics/key_samples.cc
          metrics/key_tracer.cc api/redis/events/key_watch.cc metrics/latencies.cc runtime/log_sink.cc
          metrics/metrics.cc process.cc
          api/redis/events/timer_recovery.cc
          store/reader_pool.cc service_manager.cc shard/shard.cc metrics/slow_operations.cc store/store_runner.cc store/sync_thread.cc
          runtime/watchdog.cc
          store/bucket_sections.cc config_check.cc shard/data_directory.cc runtime/event_loop.cc api/listeners.cc reload.cc
          runtime/shutdown.cc admin/admin_router.cc
          net/exposure.cc peers/peer_network.cc peers/stored_addresses.cc net/tls_gates.cc
          peers/busy_beacon.cc
          monitor/bucket_rules.cc admin/changes/loss_marker.cc admin/changes/new_losses.cc admin/changes/held_replies.cc admin/changes/region_rename.cc
          admin/changes/loss_list.cc admin/changes/loss_verifier.cc
          admin/changes/admin_cancel.cc admin/changes/bucket_moves.cc admin/changes/change_gate.cc admin/changes/change_judge.cc
          admin/admin_compact.cc monitor/space_reclaimer.cc admin/admin_undo.cc store/undo_keeper.cc store/drop_passes.cc
          api/quorum_view.cc
          monitor/disk_monitor.cc monitor/lost_records.cc monitor/monitor.cc monitor/node_events.cc monitor/node_metrics.cc
          monitor/readiness_log.cc monitor/writer_names.cc
          admin/admin_backups.cc monitor/last_backup.cc runtime/log_buffer.cc api/dynamodb/streams/stream_metrics.cc
          admin/admin.cc admin/changes/admin_changes.cc admin/settings/leader_checks.cc admin/changes/region_checks.cc
          admin/admin_cluster.cc admin/admin_faults.cc admin/admin_hints.cc admin/admin_keys.cc
          admin/crowded_slot.cc
          admin/admin_looks.cc admin/admin_process.cc admin/settings/admin_settings.cc admin/admin_slow.cc admin/admin_table.cc
          admin/settings/bucket_plan.cc
          admin/admin_tasks.cc admin/cluster_answers.cc admin/cluster_links.cc admin/member_rounds.cc admin/changes/replica_moves.cc
          admin/settings/settings_sync.cc admin/settings/previous_release.cc
          admin/settings/database_use.cc admin/settings/table_checks.cc process_tables.cc
          api/changes/cache_feed.cc
          config/background_rate.cc
          config/cluster_buckets.cc command_line.cc config/config.cc config/config_environment.cc config/config_file.cc
          config/config_show.cc config/file_plan.cc config/machine_memory.cc config/memory_plan.cc config/seed.cc
          config/database_guards.cc config/service_variables.cc
          api/http/http_admin.cc api/http/http_changes.cc api/http/http_conditions.cc api/http/http_browser.cc api/http/http_door.cc
          api/http/http_hosts.cc api/http/http_items.cc api/http/http_json.cc api/http/http_keys.cc api/http/http_kv.cc api/http/http_metadata.cc
          api/http/http_request_id.cc
          api/http/data/batch_call.cc api/http/data/batch_run.cc api/http/data/command_call.cc api/http/data/data_api.cc
          api/http/data/frames.cc api/http/data/range_call.cc api/http/data/shown_key.cc
          api/http/http_message.cc
          api/http/http_page.cc api/http/http_test_cluster.cc api/http/http_tables.cc api/http/http_transaction.cc
          peers/fault_gate.cc runtime/fault_table.cc peers/gossip_door.cc peers/handshake.cc net/input_buffer.cc
          api/native/native_door.cc peers/peer_dialling.cc peers/peer_transport.cc peers/refusals.cc net/socket_address.cc
          net/tcp_connection.cc
          net/tcp_listener.cc
          peers/peer_tunnels.cc peers/tunnel_notice.cc peers/tunnel_relay.cc
          api/native/call_relay.cc net/client_memory.cc
          api/native/announcement.cc peers/resolver.cc
          auth/first_user.cc
          config/cores.cc core_processes.cc run_node.cc monitor/event_log.cc fatal_signals.cc
          auth/access_key_settings.cc admin/admin_buckets.cc admin/admin_history.cc metrics/request_history.cc
          memory/memory_governor.cc
          net/connection_batch.cc net/socket_batch.cc
  LINKS eddy_base eddy_gossip eddy_lattice eddy_ring eddy_storage eddy_rocks_engine eddy_wire eddy_cluster eddy_insight eddy_node eddy_authority eddy_resp eddy_route_policy eddy_admission eddy_changes eddy_rows eddy_tables eddy_dynamodb eddy_tls eddy_page
        PkgConfig::UV PkgConfig::URING eddy_http_parser Threads::Threads fmt::fmt)
target_link_libraries(eddy_server PUBLIC eddy_version)

eddy_program(eddyd SOURCES main.cc
  LINKS eddy_server)
eddy_allocator(eddyd)
eddy_link_optimised_first(eddyd eddy_node eddy_storage eddy_types eddy_resp eddy_server eddy_wire eddy_rocks_engine)
# So that the stack trace of a fatal signal has names, also in a stripped program.
set_target_properties(eddyd PROPERTIES ENABLE_EXPORTS ON)

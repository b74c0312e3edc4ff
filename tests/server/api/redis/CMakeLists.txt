eddy_test(resp_test IN resp_test
  SOURCES lua/lua_test.cc
          redis_model.cc programs/resp_blocking_test.cc control/resp_cluster_test.cc pubsub/resp_events_test.cc resp_fakes.cc
          connection/resp_lanes_test.cc connection/resp_parser_test.cc
          programs/resp_batch_test.cc connection/resp_order_test.cc connection/resp_read_run_test.cc
          connection/resp_pipeline_test.cc connection/resp_session_test.cc
          resp_ports_test.cc control/resp_sentinel_test.cc connection/resp_turns_test.cc
          commands/resp_moves_test.cc commands/resp_streams_test.cc
          commands/counting_limit_test.cc resp_cost_test.cc resp_recent_commands_test.cc pubsub/subscriber_counts_test.cc
  LINKS eddy_lua eddy_resp)
# These need the whole server, so server_test runs them.
eddy_sources(server_test programs/resp_steps_test.cc events/expiry_timers_test.cc pubsub/held_events_test.cc)

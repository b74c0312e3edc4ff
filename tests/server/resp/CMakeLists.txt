eddy_test(resp_test IN resp_test
  SOURCES redis_model.cc resp_blocking_test.cc resp_cluster_test.cc resp_events_test.cc resp_fakes.cc resp_parser_test.cc
          resp_batch_test.cc resp_order_test.cc resp_read_run_test.cc
          resp_pipeline_test.cc resp_session_test.cc
          resp_ports_test.cc resp_sentinel_test.cc resp_turns_test.cc
          resp_moves_test.cc resp_streams_test.cc
          counting_limit_test.cc resp_cost_test.cc resp_recent_commands_test.cc subscriber_counts_test.cc
  LINKS eddy_resp)

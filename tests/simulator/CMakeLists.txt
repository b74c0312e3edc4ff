# The schema of the next version: this one's, with a field more in every table (tests/simulator/next_version.h).
set(schema ${CMAKE_SOURCE_DIR}/wire/eddy.fbs)
set(next_schema ${CMAKE_CURRENT_BINARY_DIR}/eddy_next.fbs)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/eddy_next_generated.h)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${schema})
file(READ ${schema} text)
string(REPLACE "namespace eddy.wire.flat" "namespace eddy.wire.next" text "${text}")
string(REGEX REPLACE "(table [A-Za-z]+ {[^}]*)}" "\\1  in_the_next_version: ulong = 7;\n}" text "${text}")
file(GENERATE OUTPUT ${next_schema} CONTENT "${text}\nroot_type PeerMessage;\n")
add_custom_command(
  OUTPUT ${generated}
  COMMAND flatbuffers::flatc --cpp --scoped-enums --gen-object-api -o ${CMAKE_CURRENT_BINARY_DIR} ${next_schema}
  DEPENDS ${next_schema}
  COMMENT "Compiling the next version's schema")
# As a source of eddy_sim, the header would wait for all its libraries, and the largest unit would then compile alone.
add_custom_target(eddy_next_schema DEPENDS ${generated})

eddy_library(eddy_sim
  SOURCES checkers/checker.cc checkers/checker_replies.cc checkers/claim_judge.cc cluster.cc cluster_end.cc cluster_judges.cc
          cluster_machines.cc checkers/edit_judge.cc event_queue.cc faults.cc checkers/lock_judge.cc machines.cc minimize.cc bugs/mutants.cc
          network.cc next_version.cc plan.cc checkers/redis/queue_judge.cc checkers/register_judge.cc replica_changes.cc
          scenario_runner/scenario.cc scenario_runner/scenario_conditions.cc scenario_runner/scenario_finding.cc
          scenario_runner/scenario_run.cc scenario_runner/scenario_steps.cc checkers/session_judge.cc checkers/settings_judge.cc
          node/sim_node.cc node/sim_node_bugs.cc node/sim_node_disk.cc node/sim_node_store.cc trace.cc checkers/transaction_judge.cc
          checkers/pending_judge.cc
          checkers/copy_checker.cc checkers/hint_checker.cc checkers/refusal_checker.cc checkers/rule_tally.cc
          checkers/redis/batch_judge.cc checkers/redis/counter_judge.cc checkers/redis/feed_judge.cc checkers/redis/job_judge.cc
          checkers/redis/overwrite_judge.cc checkers/redis/pipeline_judge.cc
          checkers/redis/later_change_judge.cc checkers/redis/slot_judge.cc
          checkers/redis/race_judge.cc
          checkers/redis/entry_judge.cc checkers/redis/row_checker.cc checkers/redis/sequence_history.cc checkers/redis/sequence_judge.cc
          checkers/redis/database_judge.cc checkers/redis/member_judge.cc
          checkers/redis/cache_judge.cc
          checkers/redis/range_judge.cc
          checkers/redis/connection_judge.cc checkers/redis/listener_checker.cc checkers/redis/register_checker.cc
          checkers/redis/subscription_checker.cc
          redis/connection_faults.cc redis/connection_plan.cc
          bugs/move_bugs.cc bugs/read_run_bugs.cc
          bugs/chunk_bugs.cc checkers/redis/removal_judge.cc
          checkers/redis/expiry_judge.cc checkers/redis/history_judge.cc checkers/redis/token_judge.cc checkers/redis/worker_judge.cc
          bugs/leader_bugs.cc bugs/log_bugs.cc bugs/region_bugs.cc checkers/region_judge.cc regions/region_plan.cc regions/region_world.cc
          checkers/home_judge.cc checkers/renewal_judge.cc regions/region_return.cc regions/region_schedules.cc
          redis/redis_clients.cc redis/redis_protocol.cc redis/redis_workload.cc redis/sim_server.cc
          checkers/wait_checker.cc node/sim_admission.cc
          availability/availability.cc availability/availability_plan.cc availability/sickness.cc tunnels.cc
          availability/cart.cc availability/cart_world.cc
          tables/item_history.cc tables/sim_tables.cc tables/table_bugs.cc tables/table_calls.cc tables/table_clients.cc
          tables/stream_bugs.cc tables/stream_clients.cc tables/stream_history.cc
          tables/table_faults.cc tables/table_items.cc tables/table_plan.cc tables/table_reads.cc tables/table_writes.cc
          rewind/ledger.cc rewind/page_bugs.cc rewind/rewind_judge.cc rewind/rewind_plan.cc rewind/row_history.cc rewind/sim_undo.cc
          operator/careless_operator.cc operator/drawn_states.cc operator/thin_reads.cc operator/thin_writes.cc
          operator/operated_cluster.cc operator/operated_keys.cc operator/operator_checks.cc operator/operator_world.cc operator/sim_admin.cc
          rows/row_clients.cc rows/sim_rows.cc workload.cc
  LINKS eddy_server eddy_rows eddy_admission eddy_backup_reader eddy_route_policy eddy_resp eddy_tables eddy_changes eddy_cluster eddy_node eddy_storage eddy_wire eddy_ring eddy_lattice eddy_types eddy_base fmt::fmt)
add_dependencies(eddy_sim eddy_next_schema)

find_package(CLI11 CONFIG REQUIRED)
find_package(nlohmann_json REQUIRED)
eddy_program(eddy-sim SOURCES eddy_sim.cc hunt.cc
  LINKS eddy_sim CLI11::CLI11 nlohmann_json::nlohmann_json)
eddy_allocator(eddy-sim)
eddy_link_optimised_first(eddy-sim eddy_node eddy_storage eddy_types eddy_resp eddy_wire eddy_sim)

if(EDDY_TESTS)
  add_subdirectory(tests)
endif()

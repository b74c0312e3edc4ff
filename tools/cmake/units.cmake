# Compiles many sources as one unit. Much of the compiler's time goes into parsing and instantiating the same templates in
# every source file, and a unit pays for that once. In return, private names must be unique within a unit.
#
# Code that no GET or SET runs goes into units with less optimisation, which are linked last, because the linker keeps the first
# copy of a template.
#
#   - A change compiles its whole unit again, and release programs have no line numbers.
#   - A unit hides a missing #include, so ./dev test --long compiles every header by itself.
#
# A library has one unit for each level of optimisation, and small libraries join a larger one. Smaller units would shorten a
# rebuild, but each spends about ten seconds on the same headers and templates, which precompiling hardly spares. Cheaper flags do
# not pay either: fewer passes at -O2, or leaving out inline-unit-growth=150, slow the server about as much as they speed up the
# build, and -O0 does not shorten parsing.
option(EDDY_UNITS "Compile each target as a few large units instead of file by file" OFF)

# eddy_merge(HOST LIBRARY...): these libraries are too small for units of their own, so their sources are compiled into HOST.
macro(eddy_merge host)
  set(eddy_parts_of_${host} ${ARGN})
  foreach(library ${ARGN})
    set(eddy_host_of_${library} ${host})
  endforeach()
endmacro()
if(EDDY_UNITS)
  eddy_merge(eddy_wire eddy_base eddy_gossip eddy_lattice eddy_replies eddy_ring)
  eddy_merge(eddy_client_core eddy_tls)
  eddy_merge(eddy_types eddy_access eddy_expressions eddy_items eddy_rdb)
  eddy_merge(eddy_storage eddy_settings)
  eddy_merge(eddy_node eddy_cluster)
  eddy_merge(eddy_resp eddy_admission eddy_authority eddy_changes eddy_process_figures eddy_tables)
  eddy_merge(eddy_tools eddy_client eddy_commands eddy_table_tools)
  # The fuzzers link DynamoDB's parser without the server (tests/fuzz/CMakeLists.txt).
  if(NOT EDDY_SANITIZE MATCHES fuzzer)
    eddy_merge(eddy_server eddy_dynamodb eddy_dynamodb_requests)
  endif()
endif()

# eddy_unit(NAME PATTERN...): a target's sources whose paths match form one unit, unless an earlier unit has taken them. The
# name is the level of optimisation.
macro(eddy_unit name)
  list(APPEND eddy_units ${name})
  set(eddy_paths_of_${name} ${ARGN})
endmacro()
# Code that runs when a process starts or an operator asks.
eddy_unit(og
  "^server/(admin|config|insight)/"
  "^server/(command_line|config_check|core_processes|fatal_signals|main|reload|run_node|service_manager)[.]cc"
  "^server/(auth/(access_key_settings|first_user)|net/exposure|store/(inspector|undo_keeper))[.]cc"
  "^server/(monitor/bucket_rules|runtime/shutdown|shard/data_directory)[.]cc"
  "^server/api/dynamodb/(table_|requests/(table_|request_shapes))"
  "^tests/simulator/eddy_sim[.]cc"
  "^tools/backup/(create/(backup_(creation|members|reports|service)|background_verifier)|store/aws_[a-z]+)[.]cc"
  "^tools/(chaos|ctl|tables)/")
# Code that no read or write of a key runs, over HTTP or from a Redis client.
eddy_unit(o1
  "^node/(anti_entropy|background|hinted_handoff|moves|tombstones|features/regions)/"
  "^node/(background|layout_follower|tombstone_witness|quorum/lease_keeper)[.]cc"
  "^node/cluster/([^s]|settings_book)"  # settings.cc is compiled with the store
  "^node/features/commands/(transactions/|chunks/(summary_build|voted_chunks)[.]cc)"
  "^node/features/leaders/(copy_count|hang_detector|outcome_op|resender)[.]cc"
  "^node/features/(caches/evictor|listing/(dropped_rows|key_count|key_list))[.]cc"
  "^server/api/http/http_(admin|browser|changes|items|keys|page|tables|test_cluster|transaction)[.]cc"
  "^server/api/(json_input|key_lister|quorum_view|native/announcement|changes/change_(hub|question))[.]cc"
  "^server/api/dynamodb/tables/(backfill|catalogue|table_walk)[.]cc"
  "^server/api/redis/control/(rdb_pager|resp_|sentinel_names)"
  "^server/api/redis/commands/resp_(dump|eddy|geo|lcs|move|sort|walk)[.]cc"
  "^server/api/redis/(events/(key_watch|timer_recovery)|programs/resp_(functions|libraries))[.]cc"
  "^server/api/redis/(resp_revocation|resp_secrets|resp_size_limits|pubsub/resp_monitors)[.]cc"
  "^server/monitor/(disk_monitor|event_log|last_backup|lost_records|monitor|node_events|node_metrics|readiness_log|space_reclaimer)[.]cc"
  "^server/(metrics/(key_tracer|metrics|request_history)|runtime/log_sink)[.]cc"
  "^server/(process_tables|store/bucket_sections|net/tcp_listener|peers/(gossip_door|peer_dialling))[.]cc"
  "^tools/(backup/|migrate/|[^/]+$)")
# All other code.
eddy_unit(o2 ".")

# Units below -O2 also skip these passes of g++, which saves an eighth of their time. At -O2 that would slow down requests.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  set(eddy_passes_off combine-stack-adjustments compare-elim cprop-registers dse forward-propagate if-conversion if-conversion2
    ipa-modref move-loop-invariants shrink-wrap thread-jumps tree-dominator-opts tree-loop-optimize tree-pta tree-reassoc tree-sink
    tree-slsr)
  list(TRANSFORM eddy_passes_off PREPEND -fno-)
endif()

function(eddy_unit_of out path)
  foreach(unit ${eddy_units})
    foreach(pattern ${eddy_paths_of_${unit}})
      if(path MATCHES "${pattern}")
        set(${out} ${unit} PARENT_SCOPE)
        return()
      endif()
    endforeach()
  endforeach()
endfunction()

# eddy_sources(TARGET SOURCE...): adds sources of the current folder to the target, which need not exist yet.
function(eddy_sources target)
  foreach(source ${ARGN})
    # Generated files have absolute paths, and stay apart so that nothing else waits for them.
    if(NOT EDDY_UNITS OR IS_ABSOLUTE ${source})
      target_sources(${target} PRIVATE ${source})
      continue()
    endif()
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
    eddy_unit_of(unit ${path})
    set_property(GLOBAL APPEND_STRING PROPERTY eddy_unit_${target}_${unit} "#include \"${path}\"\n")
    set_property(GLOBAL APPEND PROPERTY eddy_unit_targets ${target})
  endforeach()
endfunction()

# Runs when all folders have named their sources.
function(eddy_write_units)
  get_property(targets GLOBAL PROPERTY eddy_unit_targets)
  list(REMOVE_DUPLICATES targets)
  foreach(target ${targets})
    if(EDDY_PRECOMPILE)
      eddy_use_precompiled_headers(${target})
    endif()
    foreach(unit ${eddy_units})
      get_property(includes GLOBAL PROPERTY eddy_unit_${target}_${unit})
      if(NOT includes)
        continue()
      endif()
      set(file ${PROJECT_BINARY_DIR}/units/${target}_${unit}.cc)
      file(CONFIGURE OUTPUT ${file} CONTENT "${includes}")
      target_sources(${target} PRIVATE ${file})
      # With a profile, the compiler knows better what is cold.
      if(CMAKE_CXX_FLAGS MATCHES "-O2" AND NOT EDDY_PROFILE AND unit MATCHES "^o([g1])")
        set_property(SOURCE ${file} TARGET_DIRECTORY ${target} APPEND PROPERTY COMPILE_OPTIONS -O${CMAKE_MATCH_1} ${eddy_passes_off})
      endif()
    endforeach()
  endforeach()
endfunction()
cmake_language(DEFER CALL eddy_write_units)

# eddy_link_optimised_first(PROGRAM LIBRARY...): of the copies of a template that several units have made, the linker keeps
# the first. So the units of these libraries come first, in the order of their optimisation.
function(eddy_link_optimised_first program)
  if(EDDY_UNITS AND NOT EDDY_PROFILE)
    foreach(level o2 o1)
      foreach(library ${ARGN})
        target_sources(${program} PRIVATE "$<FILTER:$<TARGET_OBJECTS:${library}>,INCLUDE,_${level}[.]cc>")
      endforeach()
    endforeach()
  endif()
endfunction()

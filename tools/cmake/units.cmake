# Compiles the sources of a target together. Most of the compiler's time goes into parsing and instantiating the same
# templates in every source file, and a unit of many files pays for that once. In return, private names must be unique
# within a target.
option(EDDY_UNITS "Compile each target as a few large units instead of file by file" OFF)

# The kinds of unit, named after their optimisation, with the paths of their sources. The first that matches counts. Each level has
# a second unit, so that a change in one of the largest libraries compiles only a part of it.
set(eddy_unit_kinds og_second og o1_second o1 o2_second o2)
# Code that runs when a process starts or an operator asks.
set(eddy_og_second_code "^server/admin/" "^tools/ctl/(cluster|diagnose)/")
set(eddy_og_code
  "^server/(config|insight)/"
  "^server/(core_processes|fatal_signals|main|reload|service_manager|shutdown)\\.cc"
  "^server/(auth/(access_key_settings|first_user)|net/exposure|store/(backup_keeper|data_directory|inspector))\\.cc"
  "^tools/(chaos|ctl|tables)/")
# Code that a Redis GET or SET does not run.
set(eddy_o1_second_code
  "^node/commands/(transactions/|chunks/voted_chunks\\.cc)"
  "^node/(core_layouts|core_reaping|lease_keeper|caches/evictor)\\.cc"
  "^node/requests/(key_count|key_list)\\.cc"
  "^node/resend/(crash_recovery|outcome_op|resender|rollback_op)\\.cc"
  "^tools/(migrate|rdb|backup/export)/")
set(eddy_o1_code
  "^node/(cluster|upkeep|regions)/"
  "^server/http/"
  "^server/(json_input|key_lister|key_watch|process_tables|quorum_view)\\.cc"
  "^server/store/cache_limits\\.cc"
  "^server/changes/change_(hub|question)\\.cc"
  "^server/monitor/(disk_monitor|event_log|key_tracer|log_sink|metrics|monitor|node_events|node_metrics|space_reclaimer)\\.cc"
  "^server/net/(announcement|gossip_door|peer_dialling|tcp_listener)\\.cc"
  "^server/resp/resp_size_limits\\.cc"
  "^server/resp/commands/(rdb_pager|resp_(acl|cluster|config|dump|eddy|geo|info|introspection|lcs|move))\\.cc"
  "^server/resp/commands/resp_(sentinel|settings|slowlog|snapshot|sort|users|walk)\\.cc"
  "^server/resp/programs/resp_(functions|libraries)\\.cc"
  "^storage/rocks/(wal/rocks_log_(check|mend)|rocks_(compactor|directory|meta_copy|open|purge|reclaim|recovery|salvage))\\.cc"
  "^tools/(backup/|[^/]+$)")
# All other code.
set(eddy_o2_second_code "^model/types/commands/" "^node/(commands|log|caches)/" "^server/resp/(programs|pubsub)/"
  "^server/net/")
set(eddy_o2_code ".")

function(eddy_unit_kind out path)
  foreach(kind ${eddy_unit_kinds})
    foreach(pattern ${eddy_${kind}_code})
      if(path MATCHES "${pattern}")
        set(${out} ${kind} PARENT_SCOPE)
        return()
      endif()
    endforeach()
  endforeach()
endfunction()

# eddy_units(OUT TARGET SOURCE...): sets OUT to the files to compile in place of the sources.
function(eddy_units out target)
  set(files)
  foreach(kind ${eddy_unit_kinds})
    set(includes_${kind} "")
  endforeach()
  foreach(source ${ARGN})
    # Generated files have absolute paths, and stay apart so that nothing else waits for them.
    if(NOT EDDY_UNITS OR IS_ABSOLUTE ${source})
      list(APPEND files ${source})
      continue()
    endif()
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
    eddy_unit_kind(kind ${path})
    string(APPEND includes_${kind} "#include \"${path}\"\n")
  endforeach()

  foreach(kind ${eddy_unit_kinds})
    if(NOT includes_${kind} STREQUAL "")
      set(unit ${PROJECT_BINARY_DIR}/units/${target}_${kind}.cc)
      file(CONFIGURE OUTPUT ${unit} CONTENT "${includes_${kind}}")
      list(APPEND files ${unit})
    endif()
  endforeach()
  # With a profile, the compiler knows better what is cold.
  if(CMAKE_CXX_FLAGS MATCHES "-O2" AND NOT EDDY_PROFILE)
    set(unit ${PROJECT_BINARY_DIR}/units/${target})
    set_source_files_properties(${unit}_og.cc ${unit}_og_second.cc PROPERTIES COMPILE_OPTIONS -Og)
    set_source_files_properties(${unit}_o1.cc ${unit}_o1_second.cc PROPERTIES COMPILE_OPTIONS -O1)
  endif()
  set(${out} ${files} PARENT_SCOPE)
endfunction()

# eddy_link_optimised_first(PROGRAM LIBRARY...): of the copies of a template that several units have made, the linker keeps
# the first. So the units of these libraries come first, in the order of their optimisation.
function(eddy_link_optimised_first program)
  if(EDDY_UNITS AND NOT EDDY_PROFILE)
    foreach(level o2 o1)
      foreach(library ${ARGN})
        target_sources(${program} PRIVATE "$<FILTER:$<TARGET_OBJECTS:${library}>,INCLUDE,_${level}(_second)?[.]cc>")
      endforeach()
    endforeach()
  endif()
endfunction()

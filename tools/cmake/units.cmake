# Compiles the sources of a target together. Most of the compiler's time goes into parsing and instantiating the same
# templates in every source file, and a unit of many files pays for that once. In return, private names must be unique
# within a target.
option(EDDY_UNITS "Compile each target as a few large units instead of file by file" OFF)

# The kinds of unit, with the paths of their sources. The first that matches counts.
set(eddy_unit_kinds cold commands hot)
# Code that a Redis GET or SET does not run. It is compiled with -O1.
set(eddy_cold_code
  "^node/(upkeep|regions)/"
  "^server/(admin|config|http|insight)/"
  "^server/(core_processes|json_input|process_tables|reload|shutdown)\\.cc"
  "^server/store/(backup_keeper|cache_limits|data_directory|inspector)\\.cc"
  "^server/changes/change_(hub|question)\\.cc"
  "^server/monitor/(event_log|log_sink|metrics|node_events|node_metrics)\\.cc"
  "^server/resp/commands/(rdb_pager|resp_(acl|cluster|config|dump|eddy|geo|info|introspection|lcs|move))\\.cc"
  "^server/resp/commands/resp_(sentinel|settings|slowlog|snapshot|sort|users|walk)\\.cc"
  "^server/resp/programs/resp_(functions|libraries)\\.cc"
  "^tools/((backup|chaos|ctl|migrate|rdb|tables)/|[^/]+$)")
# Apart, so that a change in one of the two largest libraries compiles a third of it.
set(eddy_commands_code "^node/(commands|log)/" "^server/resp/(programs|pubsub)/")
set(eddy_hot_code ".")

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
    # The sources of eddyctl itself mostly parse options and print; its loops are in libraries.
    set_source_files_properties(${PROJECT_BINARY_DIR}/units/${target}_cold.cc
      PROPERTIES COMPILE_OPTIONS $<IF:$<STREQUAL:${target},eddyctl>,-Og,-O1>)
  endif()
  set(${out} ${files} PARENT_SCOPE)
endfunction()

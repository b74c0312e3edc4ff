# Compiles the sources of a target together. Most of the compiler's time goes into parsing and instantiating the same
# templates in every source file, and a unit of many files pays for that once. In return, private names must be unique
# within a target.
option(EDDY_UNITS "Compile each target as one or two large units instead of file by file" OFF)

# Code that no Redis GET or SET runs. It is compiled with -O1, in a unit of its own.
set(eddy_cold_code
  "^server/(admin|config|http|insight)/"
  "^server/(core_processes|json_input|process_tables|reload|shutdown)\\.cc"
  "^server/store/(backup_keeper|cache_limits|data_directory|inspector)\\.cc"
  "^server/changes/change_(hub|question)\\.cc"
  "^server/monitor/(event_log|log_sink|metrics|node_events|node_metrics)\\.cc"
  "^tools/((backup|chaos|ctl|migrate|rdb|tables)/|[^/]+$)")
list(JOIN eddy_cold_code "|" eddy_cold_code)

# eddy_units(OUT TARGET SOURCE...): sets OUT to the files to compile in place of the sources.
function(eddy_units out target)
  set(files)
  set(hot "")
  set(cold "")
  foreach(source ${ARGN})
    # Generated files have absolute paths, and stay apart so that nothing else waits for them.
    if(NOT EDDY_UNITS OR IS_ABSOLUTE ${source})
      list(APPEND files ${source})
      continue()
    endif()
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
    if(path MATCHES "${eddy_cold_code}")
      string(APPEND cold "#include \"${path}\"\n")
    else()
      string(APPEND hot "#include \"${path}\"\n")
    endif()
  endforeach()

  foreach(kind hot cold)
    if(NOT ${kind} STREQUAL "")
      set(unit ${PROJECT_BINARY_DIR}/units/${target}_${kind}.cc)
      file(CONFIGURE OUTPUT ${unit} CONTENT "${${kind}}")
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

# Sets eddy_commit to the commit that is being built. A source tree without git, such as an archive or the context of a
# Docker build, has none unless -DEDDY_COMMIT names it.
set(EDDY_COMMIT "" CACHE STRING "The commit to report in the version; by default git is asked")
set(eddy_commit "${EDDY_COMMIT}")
if(NOT eddy_commit AND EXISTS ${PROJECT_SOURCE_DIR}/.git)
  execute_process(COMMAND git rev-parse --short=7 HEAD WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    OUTPUT_VARIABLE eddy_commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  # Git appends to this file whenever HEAD moves, so the next build configures again.
  execute_process(COMMAND git rev-parse --path-format=absolute --git-path logs/HEAD WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    OUTPUT_VARIABLE head_log OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(EXISTS "${head_log}")
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${head_log})
  endif()
endif()

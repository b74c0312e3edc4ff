# The simulator needs none of the tests' packages.
add_subdirectory(simulator)
if(NOT EDDY_TESTS)
  return()
endif()

# Tests mirror the tree: tests/X holds the promises of X.
foreach(folder base model/record ring gossip model/types model/tables storage wire node server client tools cluster matrix docker fuzz lint)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

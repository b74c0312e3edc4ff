if(NOT EDDY_TESTS)
  add_subdirectory(simulator)  # which needs none of the tests' packages
  return()
endif()

add_library(eddy_test_main STATIC test_main.cc)
target_link_libraries(eddy_test_main PRIVATE eddy_options GTest::gmock)

# The programs of the unit tests, with the largest first so that no core is idle at the end of a build.
eddy_test_program(core_test OPTIMISED)
foreach(program node_test server_test tools_test resp_test io_test simulator_test fuzz_replay_test libeddy_test)
  eddy_test_program(${program})
endforeach()
eddy_link_optimised_first(core_test eddy_storage eddy_types eddy_wire)
eddy_link_optimised_first(io_test eddy_rocks_engine eddy_storage eddy_wire)
foreach(program node_test server_test resp_test)
  eddy_link_optimised_first(${program} eddy_node eddy_storage eddy_types eddy_wire)
endforeach()
eddy_link_optimised_first(simulator_test eddy_node eddy_storage eddy_types eddy_resp eddy_wire eddy_sim)

# Tests mirror the tree: tests/X holds the promises of X.
foreach(folder simulator base model/vector_clock model/record ring gossip model/types model/tables storage wire node server
               client tools cluster matrix docker fuzz lint)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

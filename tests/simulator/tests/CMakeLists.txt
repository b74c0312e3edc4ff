eddy_test(simulator_test IN simulator_test
  SOURCES ../../wire/messages.cc backlog_test.cc checker_test.cc clock_test.cc determinism_test.cc item_history_test.cc large_siblings_test.cc
          minimize_test.cc network_test.cc next_version_test.cc planted_bugs_test.cc scenario_files_test.cc scenario_test.cc seeds_test.cc
          backfill_races_test.cc directed_table.cc item_tombstones_test.cc large_ring.cc large_ring_test.cc page_races_test.cc sequence_history_test.cc
          busy_table_test.cc table_snapshot_test.cc
          rewind_test.cc stream_history_test.cc stream_races_test.cc table_writer_test.cc
  LINKS eddy_sim eddy_wire
  DEEP Seeds ChosenSeeds LogSeeds TableSeeds StreamSeeds SeedsBySize PlantedBugs All/PlantedBugs
       All/ScenarioFiles.EachExpectationCanFail All/ScenarioFiles.ThePlantedBugsThatItNamesBreakIt
       Determinism.OtherSeedsGiveOtherTraces Minimize.KeepsWhatABugNeeds)
target_compile_definitions(simulator_test PRIVATE EDDY_SCENARIOS="${CMAKE_SOURCE_DIR}/tests/simulator/scenarios"
  EDDY_CATCHING_SEEDS="${CMAKE_SOURCE_DIR}/tests/simulator/catching_seeds.txt")
eddy_add_test(simulator_long_test long $<TARGET_FILE:simulator_test> tests/simulator/tests/seeds_test.cc)
eddy_add_test(simulator_rewind_long_test long $<TARGET_FILE:simulator_test> --gtest_filter=RewindSeeds.*)
set_tests_properties(simulator_long_test simulator_rewind_long_test PROPERTIES TIMEOUT 3600 COST 900 ENVIRONMENT EDDY_LONG=1)
eddy_python_test(hunt_test SCRIPT hunt_test.py)
# The seeds are fixed, so that the tier's result depends on the commit. `./dev sim --hunt` draws fresh ones.
eddy_add_test(sim_hunt_test deep $<TARGET_FILE:eddy-sim> --hunt 2m --jobs 2 --seeds 100001..200000)
set_tests_properties(sim_hunt_test PROPERTIES TIMEOUT 900 COST 120 PROCESSORS 2)
eddy_python_test(log_model_test SCRIPT log_model_test.py DEEP)
# Both builds must be of the same sources: `./dev test --deep` sees to it.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # The simulator runs seeds on every core.
  eddy_python_test(sim_compilers_test SCRIPT compilers_test.py ARGS 1..30 TIMEOUT 900 COST 100 PROCESSORS 2 DEEP)
  eddy_python_test(sim_compilers_more_test SCRIPT compilers_test.py ARGS 31..60 TIMEOUT 900 COST 100 PROCESSORS 2 DEEP)
  foreach(mode carts linearizable log)
    eddy_python_test(sim_compilers_${mode}_test SCRIPT compilers_test.py ARGS 1..20 --${mode} TIMEOUT 900 COST 100 PROCESSORS 2 DEEP)
  endforeach()
  foreach(mode admission regions streams tables)  # their seeds take twice as long
    eddy_python_test(sim_compilers_${mode}_test SCRIPT compilers_test.py ARGS 1..10 --${mode} TIMEOUT 900 COST 100 PROCESSORS 2 DEEP)
  endforeach()
  eddy_python_test(sim_compilers_rewind_test SCRIPT compilers_test.py ARGS 1..20 --rewind TIMEOUT 900 COST 20 PROCESSORS 2 DEEP)
  # g++ 12 destroys some temporaries of a co_await twice (server/runtime/task.h), which clang's sanitizers cannot see.
  foreach(mode log streams tables)
    eddy_add_test(sim_asan_${mode}_test long ${PROJECT_SOURCE_DIR}/build/asan/bin/eddy-sim --${mode} --seeds 1..20)
    set_tests_properties(sim_asan_${mode}_test PROPERTIES TIMEOUT 1800 COST 200 PROCESSORS 2)
  endforeach()
endif()

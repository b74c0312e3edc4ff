# How a folder declares its tests. Each test has the label of one tier: quick (`./dev test`), gate (the rest of CI), deep or long.
# The label extended selects gate and deep together.

function(eddy_add_test name tier)
  add_test(NAME ${name} COMMAND ${PROJECT_SOURCE_DIR}/tests/record_cpu_time ${name} ${ARGN})
  set_property(TEST ${name} PROPERTY LABELS ${tier})
  if(tier MATCHES "gate|deep")
    set_property(TEST ${name} APPEND PROPERTY LABELS extended)
  endif()
endfunction()

# What the quick tier needs to be built.
add_custom_target(eddy_quick_tier)

# eddy_test_program(NAME [OPTIMISED]): a GoogleTest program with rapidcheck, still without sources. Most tests take longer to
# optimise than to run, so only an OPTIMISED program is.
function(eddy_test_program name)
  add_executable(${name})
  target_link_libraries(${name} PRIVATE eddy_options eddy_test_main rapidcheck rapidcheck_gtest GTest::gmock)
  target_compile_definitions(${name} PRIVATE EDDY_TESTS_DIR="${PROJECT_SOURCE_DIR}/tests")
  eddy_allocator(${name})
  # It would report the private names of other files in the unit.
  set_property(SOURCE ${PROJECT_BINARY_DIR}/units/${name}_o2.cc APPEND PROPERTY COMPILE_OPTIONS -Wno-shadow)
  if(OPTIMISED IN_LIST ARGN AND NOT EDDY_PRECOMPILE)
    target_compile_options(${name} PRIVATE -Og ${eddy_passes_off})
  else()
    target_compile_options(${name} PRIVATE -O0 -U_FORTIFY_SOURCE)
  endif()
endfunction()

# eddy_test(NAME IN program SOURCES ... LINKS ... [GATE suite ...] [DEEP suite ...]): the unit tests of a folder. Folders share
# programs (tests/CMakeLists.txt), because each program compiles the templates of GoogleTest and the standard library again.
# Each suite after GATE or DEEP is a ctest entry of its own, NAME.SUITE, in that tier. So is a single test, written as Suite.Test.
# The other tests are in the quick tier.
function(eddy_test name)
  cmake_parse_arguments(ARG "" "IN" "SOURCES;LINKS;GATE;DEEP" ${ARGN})
  eddy_sources(${ARG_IN} ${ARG_SOURCES})
  target_link_libraries(${ARG_IN} PRIVATE ${ARG_LINKS})
  add_dependencies(eddy_quick_tier ${ARG_IN})

  set(apart "")
  foreach(suite ${ARG_GATE} ${ARG_DEEP})
    set(tier deep)
    if(suite IN_LIST ARG_GATE)
      set(tier gate)
    endif()
    set(filter ${suite}.*)
    if(suite MATCHES "[.]")
      set(filter ${suite}*)  # with all its parameters
    endif()
    list(APPEND apart ${filter})
    # Long computations yield the CPU to tests with real processes, which have deadlines.
    eddy_add_test(${name}.${suite} ${tier} nice $<TARGET_FILE:${ARG_IN}> --gtest_brief=1 --gtest_filter=${filter})
    set_tests_properties(${name}.${suite} PROPERTIES TIMEOUT 1800 COST 300 ENVIRONMENT RC_PARAMS=seed=1)
  endforeach()

  file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  list(JOIN apart ":" apart)
  eddy_add_test(${name} quick $<TARGET_FILE:${ARG_IN}> --gtest_brief=1 --gtest_filter=*-${apart} ${folder}/)
  set_tests_properties(${name} PROPERTIES TIMEOUT 900 COST 30 ENVIRONMENT RC_PARAMS=seed=1)
endfunction()

# eddy_python_test(NAME SCRIPT file.py [ARGS ...] [TIMEOUT seconds] [COST seconds] [PROCESSORS n] [QUICK | DEEP | LONG]): a test in Python 3
# (standard library, python3-redis). It finds the programs that were built in EDDY_BIN and the tree in EDDY_ROOT. The
# interpreter is Debian's, since another one in the PATH does not see Debian's python3-redis.
# COST is the usual duration, by which ctest starts long tests first. PROCESSORS is the number of ctest's jobs that the test
# takes. A test is in the gate tier unless it is QUICK, DEEP or LONG. A LONG test finds EDDY_LONG set. A QUICK test
# may run no programs but eddyd and eddyctl, because `./dev test` runs it before it compiles the others.
function(eddy_python_test name)
  cmake_parse_arguments(ARG "QUICK;DEEP;LONG" "SCRIPT;TIMEOUT;COST;PROCESSORS" "ARGS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  set(tier gate)
  if(ARG_QUICK)
    set(tier quick)
  elseif(ARG_DEEP)
    set(tier deep)
  elseif(ARG_LONG)
    set(tier long)
  endif()
  eddy_add_test(${name} ${tier} /usr/bin/python3 ${PROJECT_SOURCE_DIR}/tests/python_runner.py
                ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_SCRIPT} ${ARG_ARGS})
  set_property(TEST ${name} APPEND PROPERTY LABELS python)
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77
    ENVIRONMENT "EDDY_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};EDDY_ROOT=${CMAKE_SOURCE_DIR};PYTHONDONTWRITEBYTECODE=1")
  foreach(property COST PROCESSORS)
    if(ARG_${property})
      set_property(TEST ${name} PROPERTY ${property} ${ARG_${property}})
    endif()
  endforeach()
  if(ARG_LONG)
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT EDDY_LONG=1)
  endif()
endfunction()

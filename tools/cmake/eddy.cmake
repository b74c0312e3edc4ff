# What every target of Eddy has in common: warnings as errors, include paths from the root, hardening, sanitizers by
# option; and the four functions by which a folder declares what it builds.

set(EDDY_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize takes them (address,undefined or thread); empty for none")
option(EDDY_JEMALLOC "Link the daemon with jemalloc (never under a sanitizer, which has an allocator of its own)" ON)

include(${CMAKE_CURRENT_LIST_DIR}/units.cmake)

add_library(eddy_options INTERFACE)
target_include_directories(eddy_options INTERFACE ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
target_compile_options(eddy_options INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wshadow
  # the compiler of another project may know warnings that ours do not
  $<$<BOOL:${PROJECT_IS_TOP_LEVEL}>:-Werror>
  # programs do not say where they were built, and so clones of the tree share what ccache has
  -ffile-prefix-map=${PROJECT_SOURCE_DIR}=.
  -Wno-missing-field-initializers  # a designated initializer names what differs from the default
  # g++ 12 reports std::variant and the concatenation of strings falsely
  $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized -Wno-restrict>
  # sources that are compiled together include each other, and are no headers for that
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>
  # g++ would collect its garbage several times in each large unit
  $<$<AND:$<BOOL:${EDDY_UNITS}>,$<CXX_COMPILER_ID:GNU>>:--param=ggc-min-heapsize=750000>
  # optimisations that cost compile time, and do little for code that mostly waits for memory
  "$<$<AND:$<BOOL:${EDDY_UNITS}>,$<CXX_COMPILER_ID:GNU>>:-fno-schedule-insns2;-fno-ipa-icf;-fno-tree-tail-merge;-fno-code-hoisting;-fno-gcse>"
  # libstdc++ 12 deprecates what its own stable_sort calls
  $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>)
# Docker compiles for ARM on a Mac. There char is unsigned by default, and a warning that x86-64 lacks must not stop the build.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  target_compile_options(eddy_options INTERFACE -fsigned-char -Wno-error)
endif()
# An index out of range or an empty optional ends the process instead of reading what is not ours; the price is a
# compare and a branch.
target_compile_definitions(eddy_options INTERFACE _GLIBCXX_ASSERTIONS)

if(EDDY_SANITIZE)
  # Without recovery, so that a finding fails the test also where it happens in a process that the test started.
  target_compile_options(eddy_options INTERFACE
    -fsanitize=${EDDY_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  target_link_options(eddy_options INTERFACE -fsanitize=${EDDY_SANITIZE})
else()
  target_compile_options(eddy_options INTERFACE -fstack-protector-strong)
  # All symbols are bound at the start, so calls of memcpy or operator new can skip the procedure linkage table.
  target_compile_options(eddy_options INTERFACE -fno-plt)
  target_link_options(eddy_options INTERFACE -Wl,-z,relro,-z,now)
endif()
include(${CMAKE_CURRENT_LIST_DIR}/pgo.cmake)

# eddy_library(NAME SOURCES a.cc ... LINKS x y): a static library, or a part of the one that units.cmake merges it into.
function(eddy_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  set(host ${eddy_host_of_${name}})
  if(host)
    add_library(${name} INTERFACE)
    eddy_sources(${host} ${ARG_SOURCES})
    target_link_libraries(${name} INTERFACE ${host} ${ARG_LINKS})
    return()
  endif()
  add_library(${name} STATIC)
  eddy_sources(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PUBLIC eddy_options ${ARG_LINKS})
  foreach(part ${eddy_parts_of_${name}})
    target_link_libraries(${name} PUBLIC $<TARGET_NAME_IF_EXISTS:${part}>)
  endforeach()

  # No exception passes through these, so they need no code to clean up after one. A library that uses JSON
  # must not be added: the linker could then choose a copy of the parser that aborts on bad input.
  if(name MATCHES "^eddy_(cluster|node|storage|types)$")
    target_compile_options(${name} PRIVATE -fno-exceptions)
  endif()
  # g++ lets a unit grow by 40 % for inlining. A large unit has used that up before a string's move is inlined.
  if(EDDY_UNITS AND NOT EDDY_PROFILE AND name MATCHES "^eddy_(node|resp|rocks_engine|server|storage|types|wire)$")
    target_compile_options(${name} PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=150>)
  endif()
endfunction()

# eddy_program(NAME SOURCES ... LINKS ...): an executable in bin/.
function(eddy_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  add_executable(${name})
  eddy_sources(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE eddy_options ${ARG_LINKS})
endfunction()

# eddy_allocator(PROGRAM): gives a long-running program jemalloc, unless switched off.
function(eddy_allocator program)
  if(EDDY_JEMALLOC AND NOT EDDY_SANITIZE)
    find_package(PkgConfig REQUIRED)
    pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
    target_link_libraries(${program} PRIVATE PkgConfig::JEMALLOC)
  endif()
endfunction()

# eddy_test(NAME SOURCES ... LINKS ... [OPTIMISED] [APART suite ...]): the GoogleTest program of a folder, with rapidcheck.
# Most tests take longer to optimise than to run, so only an OPTIMISED program is. Each suite after APART is a ctest entry
# of its own, NAME.SUITE, so that long suites run side by side.
function(eddy_test name)
  cmake_parse_arguments(ARG "OPTIMISED" "" "SOURCES;LINKS;APART" ${ARGN})
  eddy_program(${name} SOURCES ${ARG_SOURCES} LINKS ${ARG_LINKS} rapidcheck rapidcheck_gtest GTest::gmock GTest::gtest_main)
  # It would report the private names of other files in the unit.
  set_property(SOURCE ${PROJECT_BINARY_DIR}/units/${name}_o2.cc APPEND PROPERTY COMPILE_OPTIONS -Wno-shadow)
  if(ARG_OPTIMISED)
    target_compile_options(${name} PRIVATE -O1)
  else()
    target_compile_options(${name} PRIVATE -O0 -U_FORTIFY_SOURCE)
  endif()

  list(TRANSFORM ARG_APART APPEND ".*" OUTPUT_VARIABLE apart)
  list(JOIN apart ":" apart)
  add_test(NAME ${name} COMMAND ${name} --gtest_filter=*-${apart})
  set_tests_properties(${name} PROPERTIES TIMEOUT 900 COST 30 ENVIRONMENT RC_PARAMS=seed=1)
  foreach(suite ${ARG_APART})
    add_test(NAME ${name}.${suite} COMMAND ${name} --gtest_filter=${suite}.*)
    set_tests_properties(${name}.${suite} PROPERTIES TIMEOUT 900 COST 300 ENVIRONMENT RC_PARAMS=seed=1 FAIL_REGULAR_EXPRESSION "Running 0 tests")
  endforeach()
endfunction()

# eddy_python_test(NAME SCRIPT file.py [ARGS ...] [TIMEOUT seconds] [COST seconds] [PROCESSORS n] [LONG]): a test in Python 3
# (standard library, python3-redis). It finds the programs that were built in EDDY_BIN and the tree in EDDY_ROOT. The
# interpreter is Debian's, since another one in the PATH does not see Debian's python3-redis.
# COST is the usual duration, by which ctest starts long tests first. PROCESSORS is the number of ctest's jobs that the test
# takes. A LONG test runs only with `./dev test --long`, and finds EDDY_LONG set.
function(eddy_python_test name)
  cmake_parse_arguments(ARG "LONG" "SCRIPT;TIMEOUT;COST;PROCESSORS" "ARGS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  add_test(NAME ${name} COMMAND /usr/bin/python3 ${PROJECT_SOURCE_DIR}/tests/python_runner.py
                                ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_SCRIPT} ${ARG_ARGS})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77
    ENVIRONMENT "EDDY_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};EDDY_ROOT=${CMAKE_SOURCE_DIR};PYTHONDONTWRITEBYTECODE=1")
  foreach(property COST PROCESSORS)
    if(ARG_${property})
      set_property(TEST ${name} PROPERTY ${property} ${ARG_${property}})
    endif()
  endforeach()
  if(ARG_LONG)
    set_property(TEST ${name} APPEND PROPERTY LABELS long)
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT EDDY_LONG=1)
  endif()
endfunction()

# What every target of Eddy has in common: warnings as errors, include paths from the root, hardening, sanitizers by
# option; and the functions by which a folder declares what it builds.

set(EDDY_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize takes them (address,undefined or thread); empty for none")
option(EDDY_JEMALLOC "Link the daemon with jemalloc (never under a sanitizer, which has an allocator of its own)" ON)

include(${CMAKE_CURRENT_LIST_DIR}/precompile.cmake)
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
# A compiler that was itself built for an old glibc lets condition variables wait for a time of day. Setting the clock back
# would then stall the thread that syncs writes.
target_compile_definitions(eddy_options INTERFACE _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)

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
  if(name MATCHES "^eddy_(cluster|node|storage|types)$" AND NOT EDDY_PRECOMPILE)
    target_compile_options(${name} PRIVATE -fno-exceptions)
  endif()
  # g++ lets a unit grow by 40 % for inlining. A large unit has used that up before a string's move is inlined.
  if(EDDY_UNITS AND NOT EDDY_PROFILE AND name MATCHES "^eddy_(node|resp|rocks_engine|server|storage|types|wire)$")
    set_property(SOURCE ${PROJECT_BINARY_DIR}/units/${name}_o2.cc APPEND PROPERTY COMPILE_OPTIONS
      $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=150>)
    # g++ 12 moves an id or a digest from two registers into a vector through the stack, and that load stalls.
    target_compile_options(${name} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-tree-slp-vectorize>)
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

include(${CMAKE_CURRENT_LIST_DIR}/tests.cmake)

# Eddy is developed with CMake 4.4 and GCC 16. Its Debian packages and its image are built by Debian 12's own, 3.25 and 12.
cmake_minimum_required(VERSION 3.25...4.4)
project(eddy VERSION 0.7.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and the scan would preprocess every source twice
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# What another project gets that takes this one in.
set(other_project ON)
if(PROJECT_IS_TOP_LEVEL)
  set(other_project OFF)
endif()
option(EDDY_CLIENT_ONLY "Build the client library and nothing else, which needs neither RocksDB nor libuv" ${other_project})

include(tools/cmake/eddy.cmake)
include(tools/cmake/commit.cmake)

find_package(Threads REQUIRED)
find_package(fmt REQUIRED)
find_package(FlatBuffers CONFIG REQUIRED)

# One library a folder, each linking only its row of the include table (docs/internals/architecture.md).
set(client_folders base model/record model/tables model/types ring wire client)
if(EDDY_CLIENT_ONLY)
  set(EDDY_UNITS ON)
  foreach(folder ${client_folders})
    add_subdirectory(${folder} EXCLUDE_FROM_ALL)
  endforeach()
  add_subdirectory(client/library)
  return()
endif()

option(EDDY_TESTS "Build the tests; without them only the programs' libraries are needed" ON)
if(EDDY_TESTS)
  find_package(GTest REQUIRED)
  find_package(rapidcheck REQUIRED)
  enable_testing()
endif()

# Ninja begins in this order, so the large units come first and no core is idle at the end.
# The image is built without the tests' folder.
if(EXISTS ${PROJECT_SOURCE_DIR}/tests)
  add_subdirectory(tests)
endif()
foreach(folder tools server node storage ${client_folders} client/library model/rdb gossip)
  add_subdirectory(${folder})
endforeach()
include(tools/cmake/package.cmake)
# A project of its own, which finds the library where it is installed (tests/cluster/clients/library_test.py).
install(DIRECTORY client/examples DESTINATION share/doc/libeddy-dev COMPONENT development)

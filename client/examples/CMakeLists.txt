# Programs against the installed library. By themselves, as a project of yours would be:
#   cmake -S client/examples -B build/examples && cmake --build build/examples
cmake_minimum_required(VERSION 3.25...4.4)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
project(eddy_examples LANGUAGES C CXX)

find_package(eddy REQUIRED)

add_executable(cart cart.cc)
add_executable(limiter limiter.cc)
add_executable(notes notes.cc)
add_executable(sessions sessions.c)
foreach(program cart limiter notes sessions)
  target_link_libraries(${program} PRIVATE eddy::eddy)
endforeach()

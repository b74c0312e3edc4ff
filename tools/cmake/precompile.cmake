# For builds with clang -O0, in which parsing takes most of the time: all units share one precompiled header. It has only
# libraries, so that no change to the tree invalidates it.
option(EDDY_PRECOMPILE "Precompile the headers of libraries; needs clang, -O0 and EDDY_UNITS" OFF)

function(eddy_use_precompiled_headers target)
  if(NOT TARGET eddy_precompiled)
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/precompiled.cc CONTENT "")
    add_library(eddy_precompiled OBJECT ${PROJECT_BINARY_DIR}/precompiled.cc)
    target_link_libraries(eddy_precompiled PRIVATE eddy_options fmt::fmt)
    target_precompile_headers(eddy_precompiled PRIVATE
      <algorithm> <array> <charconv> <chrono> <coroutine> <deque> <expected> <filesystem> <fstream> <functional> <list> <map> <memory>
      <mutex> <numeric> <optional> <ranges> <set> <span> <sstream> <string> <thread> <unordered_map> <unordered_set> <variant> <vector>
      <fmt/format.h> <fmt/ranges.h>)
    # A precompiled header is accepted only with the options that it was compiled with. ccache needs it without a timestamp.
    target_compile_options(eddy_options INTERFACE -fPIC -pthread "SHELL:-Xclang -fno-pch-timestamp")
    # The tests are held to the warnings of g++, which has fewer.
    target_compile_options(eddy_options INTERFACE -Wno-error -Wno-sign-conversion)
  endif()
  target_precompile_headers(${target} REUSE_FROM eddy_precompiled)
endfunction()

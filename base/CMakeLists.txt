eddy_library(eddy_base
  SOURCES base64.cc bytes.cc check.cc figures.cc glob.cc hash.cc histogram.cc hybrid_clock.cc ids.cc limits.cc nearest.cc numbered_value.cc ordered_bucket.cc random.cc
    parsed_command.cc size_text.cc status.cc stream_hash.cc table.cc text.cc words.cc json_limits.cc
  LINKS fmt::fmt)

# On x86 the shared xxHash library picks the widest vector instructions that the processor has.
include(CheckCXXSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES xxhash)
check_cxx_symbol_exists(XXH3_128bits_dispatch xxh_x86dispatch.h EDDY_XXHASH_DISPATCH)
if(EDDY_XXHASH_DISPATCH)
  target_compile_definitions(eddy_base PRIVATE EDDY_XXHASH_DISPATCH)
  target_link_libraries(eddy_base PRIVATE xxhash)
endif()

# A library of its own, so that a new commit links only the programs that report it.
configure_file(version.cc.in version.cc @ONLY)
add_library(eddy_version STATIC ${CMAKE_CURRENT_BINARY_DIR}/version.cc)
target_link_libraries(eddy_version PRIVATE eddy_options)

eddy_library(eddy_base
  SOURCES text/base64.cc bytes.cc check.cc text/figures.cc text/glob.cc hash.cc histogram.cc hybrid_clock.cc ids.cc limits.cc
          text/encodings.cc text/nearest.cc text/text_decoder.cc numbered_value.cc ordered_bucket.cc random.cc
    text/parsed_command.cc text/size_text.cc status.cc stream_hash.cc text/table.cc text/text.cc text/words.cc text/json_limits.cc
          rows/row_key.cc
  LINKS eddy_xxhash fmt::fmt)

# On x86 the shared xxHash library picks the widest vector instructions that the processor has.
include(CheckCXXSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES xxhash)
check_cxx_symbol_exists(XXH3_128bits_dispatch xxh_x86dispatch.h EDDY_XXHASH_DISPATCH)
add_library(eddy_xxhash INTERFACE)
if(EDDY_XXHASH_DISPATCH)
  target_compile_definitions(eddy_xxhash INTERFACE EDDY_XXHASH_DISPATCH)
  target_link_libraries(eddy_xxhash INTERFACE xxhash)
endif()

# A library of its own, so that a new commit links only the programs that report it.
configure_file(version.cc.in version.cc @ONLY)
add_library(eddy_version STATIC ${CMAKE_CURRENT_BINARY_DIR}/version.cc)
target_link_libraries(eddy_version PRIVATE eddy_options)

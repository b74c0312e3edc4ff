eddy_library(eddy_base
  SOURCES base64.cc bytes.cc check.cc figures.cc glob.cc hash.cc histogram.cc hybrid_clock.cc ids.cc limits.cc nearest.cc numbered_value.cc ordered_bucket.cc random.cc
    size_text.cc status.cc stream_hash.cc table.cc text.cc words.cc json_limits.cc
  LINKS fmt::fmt)

# A library of its own, so that a new commit links only the programs that report it.
configure_file(version.cc.in version.cc @ONLY)
add_library(eddy_version STATIC ${CMAKE_CURRENT_BINARY_DIR}/version.cc)
target_link_libraries(eddy_version PRIVATE eddy_options)

eddy_library(eddy_base
  SOURCES base64.cc bytes.cc check.cc figures.cc glob.cc hash.cc histogram.cc hybrid_clock.cc ids.cc limits.cc nearest.cc numbered_value.cc random.cc
    status.cc stream_hash.cc table.cc text.cc words.cc json_limits.cc
  LINKS fmt::fmt)

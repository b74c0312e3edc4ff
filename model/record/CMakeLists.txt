eddy_library(eddy_lattice SOURCES causal_context.cc dot.cc record.cc seen.cc excerpt.cc sibling_bytes.cc LINKS eddy_base)

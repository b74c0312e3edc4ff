eddy_library(eddy_lattice SOURCES ../vector_clock/causal_context.cc ../vector_clock/dot.cc record.cc seen.cc excerpt.cc
          sibling_bytes.cc metadata.cc LINKS eddy_base)

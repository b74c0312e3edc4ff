eddy_test(vector_clock_test IN core_test SOURCES causal_context_test.cc interval_model_test.cc LINKS eddy_lattice)

eddy_test(libeddy_test IN libeddy_test SOURCES client_test.cc ../fake_node.cc LINKS eddy eddy_client_core eddy_replies)
eddy_program(libeddy_probe SOURCES probe.cc LINKS eddy)
eddy_program(libeddy_cluster_test SOURCES cluster_test.cc LINKS eddy eddy_base GTest::gmock GTest::gtest_main)
target_compile_options(libeddy_cluster_test PRIVATE -O0 -U_FORTIFY_SOURCE)

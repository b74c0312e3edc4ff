eddy_test(client_test IN io_test SOURCES address_test.cc client_test.cc connection_test.cc fake_node.cc region_choice_test.cc LINKS
              eddy_client)
eddy_python_test(http_region_choice_test SCRIPT http_region_choice_test.py)
add_subdirectory(library)

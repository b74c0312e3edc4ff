eddy_test(client_test SOURCES address_test.cc client_test.cc connection_test.cc fake_node.cc region_choice_test.cc LINKS
              eddy_client)
add_subdirectory(library)

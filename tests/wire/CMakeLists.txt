eddy_test(wire_test IN io_test
  SOURCES codec_test.cc context_token_test.cc evolution_test.cc fixed_layout_test.cc frame_test.cc hostile_bytes_test.cc messages.cc
          named_quorum_test.cc session_token_test.cc
  LINKS eddy_wire)
add_subdirectory(tls)

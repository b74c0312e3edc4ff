eddy_test(wire_tls_test IN tools_test
  SOURCES datagram_test.cc node_certificates_test.cc session_test.cc
  LINKS eddy_tls)

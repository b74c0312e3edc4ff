eddy_test(tls_test
  SOURCES datagram_test.cc node_certificates_test.cc session_test.cc
  LINKS eddy_tls)

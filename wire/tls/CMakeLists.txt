find_package(OpenSSL REQUIRED)
eddy_library(eddy_tls
  SOURCES chain.cc context.cc datagram.cc issue.cc node_certificates.cc node_identity.cc openssl_error.cc renewal.cc session.cc
  LINKS eddy_base OpenSSL::SSL OpenSSL::Crypto fmt::fmt)

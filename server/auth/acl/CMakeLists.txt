eddy_library(eddy_access
  SOURCES selector.cc user.cc
  LINKS eddy_base fmt::fmt)

# Hashes apart, so that what is pure needs no cryptography.
find_package(OpenSSL REQUIRED)
eddy_library(eddy_password
  SOURCES hashed/password.cc hashed/signature_v4.cc hashed/typed_rules.cc
  LINKS eddy_access eddy_base OpenSSL::Crypto fmt::fmt)

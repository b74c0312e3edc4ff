eddy_test(auth_test IN resp_test
  SOURCES password_test.cc user_test.cc
  LINKS eddy_access eddy_password)
# This needs the whole server, so server_test runs it.
eddy_sources(server_test authority_test.cc password_checker_test.cc)

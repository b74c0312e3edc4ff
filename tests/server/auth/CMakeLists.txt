eddy_test(auth_test IN resp_test
  SOURCES password_test.cc user_test.cc
  LINKS eddy_access eddy_password)

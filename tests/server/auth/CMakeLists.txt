eddy_test(access_test
  SOURCES password_test.cc user_test.cc
  LINKS eddy_access eddy_password)

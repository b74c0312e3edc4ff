eddy_test(script_test
  SOURCES lua_test.cc
  LINKS eddy_lua)

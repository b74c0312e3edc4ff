eddy_test(script_test IN resp_test
  SOURCES lua_test.cc
  LINKS eddy_lua)

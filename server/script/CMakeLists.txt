# Lua as it was built as C++: its errors unwind our frames.
find_package(OpenSSL REQUIRED)
find_path(LUA_HEADERS lua.h PATH_SUFFIXES lua5.1 REQUIRED)
find_library(LUA_LIBRARY liblua5.1-c++.a REQUIRED)
find_library(LUA_CJSON_LIBRARY liblua5.1-cjson.a REQUIRED)

eddy_library(eddy_lua
  SOURCES lua.cc lua_bit.cc lua_guards.cc lua_header.cc lua_json.cc lua_message_pack.cc lua_patterns.cc lua_replies.cc
          lua_sandbox.cc lua_struct.cc
  LINKS eddy_base fmt::fmt OpenSSL::Crypto ${LUA_CJSON_LIBRARY} ${LUA_LIBRARY} ${CMAKE_DL_LIBS})
target_include_directories(eddy_lua SYSTEM PRIVATE ${LUA_HEADERS})

# Lua as it was built as C++: its errors unwind our frames.
find_package(OpenSSL REQUIRED)
find_path(LUA_HEADERS lua.h PATH_SUFFIXES lua5.1 REQUIRED)
find_library(LUA_LIBRARY liblua5.1-c++.a REQUIRED)
find_library(LUA_CJSON_LIBRARY liblua5.1-cjson.a REQUIRED)
# lua_internals.cc depends on the layout of Lua's private structures.
file(STRINGS ${LUA_HEADERS}/lua.h lua_release REGEX "define LUA_RELEASE")
if(NOT lua_release MATCHES "Lua 5\\.1\\.5")
  message(FATAL_ERROR "Eddy needs Lua 5.1.5, but ${LUA_HEADERS}/lua.h says: ${lua_release}")
endif()

eddy_library(eddy_lua
  SOURCES lua.cc lua_alarm.cc lua_bit.cc lua_guards.cc lua_header.cc lua_internals.cc lua_json.cc lua_limits.cc
          lua_message_pack.cc lua_patterns.cc lua_replies.cc lua_sandbox.cc lua_struct.cc
  LINKS eddy_resp_writer eddy_base fmt::fmt OpenSSL::Crypto ${LUA_CJSON_LIBRARY} ${LUA_LIBRARY} ${CMAKE_DL_LIBS})
target_include_directories(eddy_lua SYSTEM PRIVATE ${LUA_HEADERS})

# Calls of these functions go to lua_internals.cc, also the calls within Lua's static library.
foreach(symbol _Z12luaS_newlstrP9lua_StatePKcm _Z13luaM_realloc_P9lua_StatePvmm _Z9luaC_stepP9lua_State
               _Z8luaH_setP9lua_StateP5TablePK10lua_TValue _Z11luaH_setnumP9lua_StateP5Tablei
               lua_rawgeti lua_next lua_tonumber lua_tointeger lua_resume)
  target_link_options(eddy_lua INTERFACE LINKER:--wrap=${symbol})
endforeach()

# libeddy, for programs outside of this tree (docs/develop/client-libraries.md): the headers in client/include are all that they see of it.
set(kind SHARED)
if(DEFINED BUILD_SHARED_LIBS AND NOT BUILD_SHARED_LIBS)
  set(kind STATIC)
endif()
find_package(SQLite3 REQUIRED)
add_library(eddy ${kind})
eddy_sources(eddy client.cc follower.cc options.cc replica.cc replica_store.cc reply.cc request.cc sqlite.cc transaction.cc)
add_library(eddy::eddy ALIAS eddy)
target_link_libraries(eddy PRIVATE eddy_options eddy_client_core eddy_replies ${SQLite3_LIBRARIES} Threads::Threads)
target_include_directories(eddy SYSTEM PRIVATE ${SQLite3_INCLUDE_DIRS})
target_compile_definitions(eddy PRIVATE EDDY_PROJECT_VERSION="${PROJECT_VERSION}")
# Only for projects that have enabled C++: a C project that adds Eddy as a subdirectory would fail with "No known features".
target_compile_features(eddy INTERFACE $<$<BOOL:$<CXX_COMPILER_ID>>:cxx_std_20>)
target_include_directories(eddy PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include> $<INSTALL_INTERFACE:include>)

# Nothing but its functions can be seen of the shared library, so it may change inside. The version behind its name grows
# with each change that breaks a program which was linked with an older one.
set_target_properties(eddy PROPERTIES VERSION ${PROJECT_VERSION} SOVERSION 0 LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/eddy.map)
if(kind STREQUAL SHARED)
  # nodelete: the lookup of a name can outlast its client, so dlclose must leave the code in place.
  target_link_options(eddy PRIVATE -Wl,-z,nodelete -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/eddy.map )
endif()
set_target_properties(eddy eddy_base eddy_lattice eddy_ring eddy_replies eddy_tls eddy_wire eddy_client_core PROPERTIES
  POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

# ---- What is installed: the library, and what compiling against it needs. A static one is for the build that it is in.
if(kind STREQUAL STATIC)
  return()
endif()
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(config_dir ${CMAKE_INSTALL_LIBDIR}/cmake/eddy)
# From the folder of the .pc file, so that what is installed may be moved.
file(RELATIVE_PATH prefix /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(eddy.pc.in eddy.pc @ONLY)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/eddyConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(TARGETS eddy EXPORT eddyConfig
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library NAMELINK_COMPONENT development)
install(EXPORT eddyConfig NAMESPACE eddy:: DESTINATION ${config_dir} COMPONENT development)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/eddyConfigVersion.cmake DESTINATION ${config_dir} COMPONENT development)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/eddy.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
install(FILES ../include/eddy/eddy.h ../include/eddy/client.h ../include/eddy/follower.h ../include/eddy/replica.h ../include/eddy/session.h ../include/eddy/transaction.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/eddy COMPONENT development)
# For clients in other languages (docs/reference/protocol.md).
install(FILES ${PROJECT_SOURCE_DIR}/wire/eddy.fbs DESTINATION ${CMAKE_INSTALL_DATADIR}/eddy COMPONENT development)

# What is installed, and the Debian packages: ./dev deb. That of the client library is in client/library/CMakeLists.txt. The manual page of eddyctl and its completions come from eddyctl
# itself, so they are as it is.
set(package_dir ${CMAKE_BINARY_DIR}/package)
set(package_files)

# package_output(FILE COMMAND..): a file made of what the command prints, compressed where its name ends so.
function(package_output file)
  set(path ${package_dir}/${file})
  string(REPLACE ";" " " command "${ARGN}")
  if(file MATCHES "\\.gz$")
    set(line "$<TARGET_FILE:eddyctl> ${command} | gzip -9n >${path}")
  else()
    set(line "$<TARGET_FILE:eddyctl> ${command} >${path}")
  endif()
  add_custom_command(OUTPUT ${path} COMMAND ${CMAKE_COMMAND} -E make_directory ${package_dir}
    COMMAND bash -o pipefail -c ${line} DEPENDS eddyctl VERBATIM)
  set(package_files ${package_files} ${path} PARENT_SCOPE)
endfunction()

package_output(eddyctl.1.gz man)
package_output(eddyctl.bash completion bash)
package_output(_eddyctl completion zsh)
package_output(eddyctl.fish completion fish)
add_custom_command(OUTPUT ${package_dir}/eddyd.8.gz
  COMMAND ${CMAKE_COMMAND} -E make_directory ${package_dir}
  COMMAND bash -c "gzip -9n <${CMAKE_SOURCE_DIR}/tools/packaging/eddyd.8 >${package_dir}/eddyd.8.gz"
  DEPENDS ${CMAKE_SOURCE_DIR}/tools/packaging/eddyd.8 VERBATIM)
list(APPEND package_files ${package_dir}/eddyd.8.gz)

set(EDDY_PACKAGE_MAINTAINER "The Eddy maintainers <eddy@example.org>" CACHE STRING "Name and address in the Debian packages")
# Debian requires a changelog of its own format. The date follows SOURCE_DATE_EPOCH.
string(TIMESTAMP package_date "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(WRITE ${package_dir}/changelog "eddy (${PROJECT_VERSION}) unstable; urgency=medium

  * Release ${PROJECT_VERSION}. See CHANGELOG.md in the package eddy.

 -- ${EDDY_PACKAGE_MAINTAINER}  ${package_date}
")
execute_process(COMMAND gzip -9nf ${package_dir}/changelog COMMAND_ERROR_IS_FATAL ANY)
# The licences come from Debian's packages. A build with other libraries goes without them, and ./dev release refuses it.
set(notices ${package_dir}/third-party.txt)
execute_process(COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/notices.sh OUTPUT_FILE ${notices} RESULT_VARIABLE notices_failed ERROR_QUIET)
if(notices_failed)
  file(REMOVE ${notices})
  unset(notices)
endif()
add_custom_target(package_files ALL DEPENDS ${package_files})
add_dependencies(package_files eddy)

# Installing builds nothing, tests least of all.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY TRUE)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME node)
install(TARGETS eddyd eddyctl RUNTIME DESTINATION bin)
install(FILES tools/packaging/eddyd.service tools/packaging/eddy-backup.service DESTINATION lib/systemd/system)
install(FILES tools/packaging/eddy.toml DESTINATION /etc/eddy)
install(FILES ${package_dir}/eddyctl.1.gz DESTINATION share/man/man1)
install(FILES ${package_dir}/eddyd.8.gz DESTINATION share/man/man8)
install(FILES ${package_dir}/eddyctl.bash DESTINATION share/bash-completion/completions RENAME eddyctl)
install(FILES ${package_dir}/_eddyctl DESTINATION share/zsh/vendor-completions)
install(FILES ${package_dir}/eddyctl.fish DESTINATION share/fish/vendor_completions.d)
install(FILES docker/alerts.yml docker/grafana.json DESTINATION share/doc/eddy)
set(legal_files tools/packaging/copyright ${package_dir}/changelog.gz ${notices})
install(FILES ${legal_files} DESTINATION share/doc/eddy)
install(FILES ${legal_files} DESTINATION share/doc/libeddy0 COMPONENT library)
install(FILES ${legal_files} DESTINATION share/doc/libeddy-dev COMPONENT development)
install(CODE "execute_process(COMMAND \"${CMAKE_SOURCE_DIR}/tools/packaging/manual.sh\"
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share/doc/eddy\" COMMAND_ERROR_IS_FATAL ANY)" COMPONENT node)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME eddy)
set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
set(CPACK_PACKAGE_CONTACT "${EDDY_PACKAGE_MAINTAINER}")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_COMPONENTS_ALL node library development)

set(CPACK_DEBIAN_NODE_PACKAGE_NAME eddy)
set(CPACK_DEBIAN_NODE_PACKAGE_SECTION database)
set(CPACK_COMPONENT_NODE_DESCRIPTION "leaderless, always-writable key-value store
Every key lives on several nodes, any node takes any request, and concurrent
writes are kept as siblings. It speaks the Redis protocol, HTTP and one of
its own.")
# For useradd, in postinst.
set(CPACK_DEBIAN_NODE_PACKAGE_DEPENDS passwd)
# For backups on S3.
set(CPACK_DEBIAN_NODE_PACKAGE_RECOMMENDS ca-certificates)
set(CPACK_DEBIAN_NODE_PACKAGE_CONTROL_STRICT_PERMISSION TRUE)
foreach(script conffiles postinst prerm postrm)
  list(APPEND CPACK_DEBIAN_NODE_PACKAGE_CONTROL_EXTRA ${CMAKE_SOURCE_DIR}/tools/packaging/${script})
endforeach()

set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME libeddy0)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libs)
set(CPACK_COMPONENT_LIBRARY_DESCRIPTION "client library of Eddy, a leaderless key-value store
For programs that merge concurrent writes, and go on when a node dies.")
# Debian requires mode 644 for this file. The strict permissions of CPack 4.4 would make it executable.
configure_file(tools/packaging/triggers ${package_dir}/triggers COPYONLY NO_SOURCE_PERMISSIONS)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA ${package_dir}/triggers)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")

set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME libeddy-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS "libeddy0 (= ${PROJECT_VERSION})")
set(CPACK_COMPONENT_DEVELOPMENT_DESCRIPTION "client library of Eddy, files for development
Headers for C and C++20, and what CMake and pkg-config need to find them.")
if(eddy_commit)
  foreach(component NODE LIBRARY DEVELOPMENT)
    string(APPEND CPACK_COMPONENT_${component}_DESCRIPTION "\nBuilt from commit ${eddy_commit}.")
  endforeach()
endif()
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/package_eddyd.cmake)
# The configuration is outside of the prefix.
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
include(CPack)

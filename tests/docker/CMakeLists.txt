eddy_python_test(alerts_test SCRIPT alerts_test.py)
eddy_python_test(compose_files_test SCRIPT compose_files_test.py)
eddy_python_test(monitoring_test SCRIPT monitoring_test.py TIMEOUT 900 LONG)
# Alone, since building images and ten processes more would take the time that others wait for. A sanitizer's libraries
# are not in the image.
if(NOT EDDY_SANITIZE)
  eddy_python_test(compose_test SCRIPT compose_test.py TIMEOUT 1800 LONG)
  eddy_python_test(root_compose_test SCRIPT root_compose_test.py TIMEOUT 1800 LONG)
  eddy_python_test(install_test SCRIPT install_test.py ARGS ${CMAKE_BINARY_DIR} TIMEOUT 1800 LONG)
  eddy_python_test(secure_compose_test SCRIPT secure_compose_test.py TIMEOUT 1800 LONG)
  eddy_python_test(helm_test SCRIPT helm_test.py TIMEOUT 1800 LONG)
  eddy_python_test(debian13_test SCRIPT debian13_test.py TIMEOUT 10800 LONG)
  eddy_python_test(release_test SCRIPT release_test.py TIMEOUT 1800 LONG)
  eddy_python_test(pgo_test SCRIPT pgo_test.py TIMEOUT 7200 LONG)
  set_tests_properties(debian13_test release_test pgo_test compose_test install_test secure_compose_test root_compose_test helm_test
    PROPERTIES RUN_SERIAL TRUE)
  set_property(TEST compose_test install_test secure_compose_test root_compose_test helm_test APPEND PROPERTY LABELS docker)
endif()

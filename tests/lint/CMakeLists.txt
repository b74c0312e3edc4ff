# The rules of the tree that a program can check, and a test that each of them notices what it is for.
eddy_python_test(lint_include_table SCRIPT include_table_test.py QUICK)
eddy_python_test(lint_source_rules SCRIPT source_rules_test.py QUICK)
eddy_python_test(lint_format SCRIPT format_test.py)
eddy_python_test(lint_doc_links SCRIPT doc_links_test.py QUICK)
eddy_python_test(lint_rules_fire SCRIPT rules_fire_test.py)
set_property(TEST lint_include_table lint_source_rules lint_format lint_doc_links lint_rules_fire APPEND PROPERTY LABELS lint)

# The linters of each language, on the files that are not in exempt_files.txt.
foreach(linter clang_tidy flake8 mypy shellcheck eslint gofmt go_vet staticcheck checkstyle javac)
  eddy_python_test(lint_new_${linter} SCRIPT linters_test.py ARGS ${CMAKE_BINARY_DIR} ${linter} TIMEOUT 1800)
  set_property(TEST lint_new_${linter} APPEND PROPERTY LABELS lint)
endforeach()
# It starts first and has the lowest priority, so it uses the CPU time that the other tests leave while they wait for timers.
set_tests_properties(lint_new_clang_tidy PROPERTIES COST 1000 TIMEOUT 3600)
eddy_python_test(lint_linters_fire SCRIPT linters_fire_test.py)
set_property(TEST lint_linters_fire APPEND PROPERTY LABELS lint)
eddy_python_test(lint_version SCRIPT version_test.py QUICK)
set_property(TEST lint_version APPEND PROPERTY LABELS lint)
# The sanitizers define these functions themselves.
if(NOT EDDY_SANITIZE)
  eddy_python_test(monotonic_waits_test SCRIPT monotonic_waits_test.py QUICK)
endif()
eddy_python_test(lint_headers SCRIPT headers_test.py ARGS ${CMAKE_BINARY_DIR} TIMEOUT 1800 PROCESSORS 4 LONG)

# The rules of the tree that a program can check, and a test that each of them notices what it is for.
eddy_python_test(lint_include_table SCRIPT include_table_test.py)
eddy_python_test(lint_source_rules SCRIPT source_rules_test.py)
eddy_python_test(lint_format SCRIPT format_test.py)
eddy_python_test(lint_doc_links SCRIPT doc_links_test.py)
eddy_python_test(lint_rules_fire SCRIPT rules_fire_test.py)
set_tests_properties(lint_include_table lint_source_rules lint_format lint_doc_links lint_rules_fire
  PROPERTIES LABELS lint)

# The linters of each language, on the files that are not in exempt_files.txt.
foreach(linter clang_tidy flake8 mypy shellcheck eslint)
  eddy_python_test(lint_new_${linter} SCRIPT linters_test.py ARGS ${CMAKE_BINARY_DIR} ${linter} TIMEOUT 1800)
  set_tests_properties(lint_new_${linter} PROPERTIES LABELS lint)
endforeach()
# It yields to all other tests, so it ends last and needs the time of the whole run.
set_tests_properties(lint_new_clang_tidy PROPERTIES COST 400 TIMEOUT 3600)
eddy_python_test(lint_linters_fire SCRIPT linters_fire_test.py)
set_tests_properties(lint_linters_fire PROPERTIES LABELS lint)
eddy_python_test(lint_version SCRIPT version_test.py)
set_tests_properties(lint_version PROPERTIES LABELS lint)
eddy_python_test(lint_headers SCRIPT headers_test.py ARGS ${CMAKE_BINARY_DIR} TIMEOUT 1800 PROCESSORS 4 LONG)

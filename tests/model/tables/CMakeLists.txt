eddy_test(expressions_test
  SOURCES evaluation_test.cc expression_parser_test.cc number_test.cc value_test.cc
  LINKS eddy_expressions)
target_compile_definitions(expressions_test PRIVATE EDDY_TESTS_DIR="${PROJECT_SOURCE_DIR}/tests")
eddy_test(items_test SOURCES item_edit_test.cc item_key_test.cc LINKS eddy_items eddy_storage)

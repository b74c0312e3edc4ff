eddy_test(expressions_test IN io_test
  SOURCES evaluation_test.cc expression_parser_test.cc number_test.cc value_test.cc
  LINKS eddy_expressions)
eddy_test(items_test IN node_test SOURCES item_edit_test.cc item_events_test.cc item_key_test.cc LINKS eddy_items eddy_storage)

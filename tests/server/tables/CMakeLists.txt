eddy_test(table_pages_test SOURCES range_page_test.cc skipped_rows_test.cc LINKS eddy_tables)

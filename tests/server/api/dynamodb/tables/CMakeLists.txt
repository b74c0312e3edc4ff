eddy_test(table_pages_test IN node_test SOURCES expiry_schedule_test.cc index_page_test.cc range_page_test.cc skipped_rows_test.cc
          LINKS eddy_tables)

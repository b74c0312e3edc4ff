eddy_python_test(column_import_test SCRIPT column_import_test.py)
eddy_python_test(inbox_test SCRIPT inbox_test.py COST 30)
eddy_python_test(model_page_test SCRIPT model_page_test.py)
eddy_python_test(rows_test SCRIPT rows_test.py COST 20)

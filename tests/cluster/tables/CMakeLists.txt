eddy_python_test(table_streams_test SCRIPT table_streams_test.py COST 30)
eddy_python_test(tables_partiql_test SCRIPT partiql_test.py COST 10 QUICK)
eddy_python_test(tables_access_test SCRIPT tables_access_test.py)
eddy_python_test(tables_missing_features_test SCRIPT missing_features_test.py)
eddy_python_test(tables_test SCRIPT tables_test.py COST 20 QUICK)

eddy_python_test(tables_long_test SCRIPT tables_test.py ARGS -k KilledNode -k FrozenNode TIMEOUT 600 COST 55 LONG)
eddy_python_test(tables_oracles_test SCRIPT tables_oracles_test.py TIMEOUT 600 COST 60 LONG)

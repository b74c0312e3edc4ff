eddy_python_test(stopped_moves_test SCRIPT stopped_moves_test.py COST 20)
eddy_python_test(upgrade_hold_test SCRIPT upgrade_hold_test.py)
eddy_python_test(upgrade_test SCRIPT upgrade_test.py TIMEOUT 600 COST 25 QUICK)
eddy_python_test(upgrade_long_test SCRIPT upgrade_test.py TIMEOUT 600 COST 75 LONG)

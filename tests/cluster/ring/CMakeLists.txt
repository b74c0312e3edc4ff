eddy_python_test(growing_ring_long_test SCRIPT growing_ring_test.py TIMEOUT 900 COST 120 PROCESSORS 4 LONG)
eddy_python_test(repeated_losses_test SCRIPT repeated_losses_test.py)
eddy_python_test(repeated_losses_long_test SCRIPT repeated_losses_test.py LONG)
eddy_python_test(loss_list_test SCRIPT loss_list_test.py)

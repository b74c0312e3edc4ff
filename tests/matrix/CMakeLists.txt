# The feature matrix: one data set and one verifier across every operation (docs/internals/feature-matrix.md).
eddy_python_test(matrix_data_set_test SCRIPT data_set_test.py)
eddy_python_test(matrix_test SCRIPT matrix_test.py TIMEOUT 600)

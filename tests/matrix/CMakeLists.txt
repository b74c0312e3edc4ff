# The feature matrix: one data set and one verifier across every operation (tests/matrix/README.md).
eddy_python_test(matrix_data_set_test SCRIPT data_set_test.py)
eddy_python_test(matrix_test SCRIPT matrix_test.py ARGS MatrixTest TIMEOUT 900 COST 70 PROCESSORS 2)
eddy_python_test(matrix_regions_test SCRIPT matrix_test.py ARGS RegionsTest TIMEOUT 900 COST 50 PROCESSORS 2)
eddy_python_test(matrix_regions_long_test SCRIPT matrix_test.py ARGS RegionsTest TIMEOUT 1800 COST 200 LONG)
eddy_python_test(matrix_each_operation_test SCRIPT long_test.py ARGS EachOperationTest TIMEOUT 1800 COST 250 LONG)
eddy_python_test(matrix_tls_and_cores_test SCRIPT long_test.py ARGS TlsAndCoresTest TIMEOUT 1800 COST 200 LONG)
eddy_python_test(matrix_very_large_test SCRIPT long_test.py ARGS VeryLargeCollectionsTest TIMEOUT 1800 COST 120 LONG)
eddy_python_test(matrix_upgrade_test SCRIPT long_test.py ARGS UpgradeTest TIMEOUT 1800 COST 60 LONG)
eddy_python_test(matrix_rollback_test SCRIPT long_test.py ARGS RollbackTest TIMEOUT 1800 COST 100 LONG)
eddy_python_test(matrix_previous_release_test SCRIPT previous_release_test.py TIMEOUT 600 COST 120 LONG)
eddy_python_test(matrix_older_releases_test SCRIPT long_test.py ARGS Release04Test Release03Test OlderReleaseTest OldestReleaseTest
                 TIMEOUT 1800 COST 240 LONG)

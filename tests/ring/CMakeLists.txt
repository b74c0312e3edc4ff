eddy_test(ring_test IN core_test
  SOURCES deal_test.cc former_members_test.cc layout_change_test.cc layout_history_test.cc layout_test.cc machine_test.cc
          partition_table_test.cc planner_test.cc regions_test.cc token_test.cc
  LINKS eddy_ring)
eddy_python_test(epoch_model_test SCRIPT epoch_model/epoch_model_test.py DEEP)

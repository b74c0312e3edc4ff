eddy_test(verdict_test IN resp_test
  SOURCES cluster_verdict_test.cc node_network.cc partition_loss_test.cc region_loss_test.cc
  LINKS eddy_server)

eddy_test(gossip_test IN core_test
  SOURCES broadcasts_test.cc member_test.cc membership_test.cc packet_test.cc suspicion_test.cc swarm.cc swarm_test.cc
          swim_test.cc
  LINKS eddy_gossip eddy_lattice
  DEEP Swarm.AHundredNodesSeeACrashWithinTenSeconds Swarm.LostPacketsKillNobodyInAnHour)

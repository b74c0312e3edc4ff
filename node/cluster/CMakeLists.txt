# Apart, because eddyctl reads the settings of a backup.
eddy_library(eddy_settings SOURCES settings.cc LINKS eddy_base fmt::fmt)

eddy_library(eddy_cluster
  SOURCES acceptor.cc cluster.cc gossiper.cc layout_log.cc layout_stage.cc membership.cc membership_votes.cc proposer.cc
          cluster_clock.cc common_format.cc settings_book.cc voting.cc
          order_book.cc order_keeper.cc waiting_changes.cc
  LINKS eddy_base eddy_gossip eddy_lattice eddy_ring eddy_settings eddy_storage eddy_wire fmt::fmt)

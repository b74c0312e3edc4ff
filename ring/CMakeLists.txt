eddy_library(eddy_ring
  SOURCES coverage.cc deal.cc former_members.cc layout.cc layout_change.cc layout_history.cc machine.cc member.cc
          partition.cc partition_table.cc planner.cc quota.cc region_planner.cc token.cc
  LINKS eddy_base)

find_package(nlohmann_json REQUIRED)

eddy_library(eddy_insight
  SOURCES cluster_view.cc keys/collection_json.cc keys/element_differences.cc keys/explain.cc verdict/health.cc keys/key_loads.cc
          keys/key_verdict.cc repair.cc request_times.cc verdict/safety.cc staleness.cc tasks.cc keys/trace.cc
          keys/transaction_json.cc keys/vector_clocks.cc transfers.cc events.cc
          keys/key_walk.cc keys/key_command.cc keys/hidden_names.cc settings/leaders.cc verdict/recovery_window.cc stream_health.cc
          verdict/bucket_names.cc verdict/region_risks.cc verdict/regions.cc verdict/restore_verdict.cc settings/restores.cc
          verdict/safe_stop.cc verdict/upgrade.cc
          verdict/bucket_health.cc verdict/bucket_rules.cc verdict/cluster_verdict.cc verdict/liveness.cc settings/lost_buckets.cc
          verdict/broken_links.cc verdict/missing_trees.cc settings/table_definition.cc
          doctor/doctor.cc doctor/doctor_access.cc doctor/doctor_config.cc doctor/doctor_data.cc doctor/doctor_keys.cc
          doctor/doctor_balance.cc doctor/doctor_limits.cc doctor/doctor_outages.cc
          settings/backup_record.cc doctor/doctor_backups.cc doctor/doctor_machines.cc doctor/doctor_members.cc doctor/doctor_network.cc
          doctor/doctor_regions.cc settings/lost_zones.cc
          layout_estimates.cc settings/bucket_losses.cc settings/typed_properties.cc
  LINKS eddy_base eddy_items eddy_lattice eddy_types eddy_ring eddy_wire fmt::fmt nlohmann_json::nlohmann_json)

find_package(nlohmann_json REQUIRED)

eddy_library(eddy_insight
  SOURCES cluster_view.cc collection_json.cc element_differences.cc explain.cc health.cc key_loads.cc key_verdict.cc key_version.cc repair.cc request_times.cc safety.cc staleness.cc tasks.cc trace.cc transaction_json.cc transfers.cc events.cc
          key_walk.cc hidden_names.cc leaders.cc recovery_window.cc stream_health.cc
          bucket_names.cc region_risks.cc regions.cc restore_verdict.cc restores.cc safe_stop.cc upgrade.cc
          bucket_health.cc bucket_rules.cc cluster_verdict.cc liveness.cc lost_buckets.cc missing_trees.cc table_definition.cc
          doctor/doctor.cc doctor/doctor_access.cc doctor/doctor_config.cc doctor/doctor_data.cc doctor/doctor_keys.cc doctor/doctor_limits.cc doctor/doctor_outages.cc
          backup_record.cc doctor/doctor_backups.cc doctor/doctor_machines.cc doctor/doctor_members.cc doctor/doctor_network.cc doctor/doctor_regions.cc
  LINKS eddy_base eddy_items eddy_lattice eddy_types eddy_ring eddy_wire fmt::fmt nlohmann_json::nlohmann_json)

# What each alert of docker/alerts.yml fires at, and what it lets pass: `promtool test rules`.
rule_files: [../../docker/alerts.yml]
evaluation_interval: 1m
tests:
  - name: one clock is wrong
    interval: 1m
    input_series:
      - {series: 'eddy_clock_error_seconds{instance="n1"}', values: '0x5'}
      - {series: 'eddy_clock_error_seconds{instance="n2"}', values: '0 7200x4'}
    alert_rule_test:
      - eval_time: 3m
        alertname: EddyClockWrong
        exp_alerts: [{exp_labels: {severity: warning, instance: n2},
                      exp_annotations: {summary: "the clock of n2 is wrong by 7200 seconds",
                                        description: "The node uses the time of the other machines meanwhile, and removes no expired keys. Set its clock, and check that NTP runs there."}}]

  - name: one node is down
    interval: 1m
    input_series:
      - {series: 'up{job="eddy",instance="n1"}', values: '1x20'}
      - {series: 'up{job="eddy",instance="n2"}', values: '1 1 0x18'}
      - {series: 'eddy_peer_reachable{instance="n1",peer="n2"}', values: '1 1 0x18'}
    alert_rule_test:
      - {eval_time: 2m, alertname: EddyNodeDown}
      - eval_time: 4m
        alertname: EddyNodeDown
        exp_alerts: [{exp_labels: {severity: warning, job: eddy, instance: n2},
                      exp_annotations: {summary: "n2 is down",
                                        description: "The other replicas serve its keys. Restart it; it catches up by itself. If its disk is lost, see docs/operate/recovery.md."}}]
      - {eval_time: 10m, alertname: EddyNoNodeToSpare}
      - {eval_time: 10m, alertname: EddyPeerUnreachable}

  - name: a region is behind, and the lag of another is unknown
    interval: 1m
    input_series:
      - {series: 'eddy_region_lag_seconds{instance="n1",from="eu",to="us"}', values: '0+60x20'}
      - {series: 'eddy_region_lag_seconds{instance="n4",from="eu",to="us"}', values: '60+60x20'}
      - {series: 'eddy_region_lag_seconds{instance="n1",from="us",to="eu"}', values: '0+60x20'}
      - {series: 'eddy_region_lag_seconds{instance="n4",from="us",to="eu"}', values: '0.1x20'}
      - {series: 'eddy_region_lag_known{instance="n1",from="eu",to="us"}', values: '1x20'}
      - {series: 'eddy_region_lag_known{instance="n4",from="eu",to="us"}', values: '0x20'}
      - {series: 'eddy_region_lag_known{instance="n1",from="ap",to="eu"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 2m, alertname: EddyRegionBehind}
      - eval_time: 4m
        alertname: EddyRegionBehind
        exp_alerts: [{exp_labels: {severity: warning, from: eu, to: us},
                      exp_annotations: {summary: "Region us is 4m 0s behind eu",
                                        description: "Losing eu now would lose its writes of that time. eddyctl region list shows whether the link is down or too slow."}}]
      - eval_time: 6m
        alertname: EddyRegionLagUnknown
        exp_alerts: [{exp_labels: {severity: warning, from: ap, to: eu},
                      exp_annotations: {summary: "The lag from region ap to eu is unknown",
                                        description: "Start the nodes that are down (eddyctl status). While a new region is being filled, this is normal."}}]

  - name: two nodes are down
    interval: 1m
    input_series:
      - {series: 'up{job="eddy",instance="n1"}', values: '1x20'}
      - {series: 'up{job="eddy",instance="n2"}', values: '0x20'}
      - {series: 'up{job="eddy",instance="n3"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 3m
        alertname: EddyNoNodeToSpare
        exp_alerts: [{exp_labels: {severity: critical},
                      exp_annotations: {summary: "2 nodes are down",
                                        description: "Keys with two of their three replicas on these nodes have no quorum. Restart the nodes first; eddyctl status shows how many partitions are affected."}}]

  - name: a node is cut off, not ready, full, its disk fails, and its requests
    interval: 1m
    input_series:
      - {series: 'up{job="eddy",instance="n1"}', values: '1x20'}
      - {series: 'up{job="eddy",instance="n2"}', values: '1x20'}
      - {series: 'eddy_peer_reachable{instance="n1",peer="n2"}', values: '0x20'}
      - {series: 'eddy_ready{instance="n1"}', values: '1x20'}
      - {series: 'eddy_ready{instance="n2"}', values: '0x20'}
      - {series: 'eddy_not_done_total{instance="n1"}', values: '0+0x20'}
      - {series: 'eddy_not_done_total{instance="n2"}', values: '0+60x20'}
      - {series: 'eddy_unknown_outcomes_total{instance="n1"}', values: '0+0x20'}
      - {series: 'eddy_unknown_outcomes_total{instance="n2"}', values: '0+60x20'}
      - {series: 'eddy_refused_busy_total{instance="n1"}', values: '0+120x20'}
      - {series: 'eddy_store_refused_busy_total{instance="n1"}', values: '0+60x20'}
      - {series: 'eddy_store_errors_total{instance="n1"}', values: '0x8 1x12'}
      - {series: 'eddy_out_of_room{instance="n1"}', values: '1x20'}
      - {series: 'eddy_out_of_room{instance="n2"}', values: '0x20'}
      - {series: 'eddy_damaged_ranges{instance="n1"}', values: '0x20'}
      - {series: 'eddy_damaged_ranges{instance="n2"}', values: '3x20'}
      - {series: 'eddy_store_errors_total{instance="n2"}', values: '5x20'}
      - {series: 'eddy_lost_buckets{instance="n1"}', values: '0x2 2x18'}
      - {series: 'eddy_lost_buckets{instance="n2"}', values: '0x2 2x18'}
    alert_rule_test:
      - eval_time: 1m
        alertname: EddyDataLost
        exp_alerts: []
      - eval_time: 3m
        alertname: EddyDataLost
        exp_alerts: [{exp_labels: {severity: critical},
                      exp_annotations: {summary: "2 buckets have lost data with all its replicas",
                                        description: "eddyctl doctor names them. Restore a backup, or continue without the data: eddyctl cluster accept-loss."}}]
      - eval_time: 3m
        alertname: EddyPeerUnreachable
        exp_alerts: [{exp_labels: {severity: warning, peer: n2},
                      exp_annotations: {summary: "1 nodes cannot reach n2, although it is running",
                                        description: "Check the network and the firewall between the nodes: TCP and UDP on the peer port."}}]
      - eval_time: 3m
        alertname: EddyNodeNotReady
        exp_alerts: [{exp_labels: {severity: warning, instance: n2},
                      exp_annotations: {summary: "n2 is running but not ready",
                                        description: "eddyctl health --node HOST shows the reason, and the log shows since when."}}]
      - eval_time: 15m
        alertname: EddyRequestsNotDone
        exp_alerts: [{exp_labels: {severity: critical, instance: n2},
                      exp_annotations: {summary: "2 requests a second fail on n2",
                                        description: "Too few replicas answer in time. Restart nodes that are down (eddyctl status), or check disks and load."}}]
      - eval_time: 15m
        alertname: EddyRefusesForLoad
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "n1 is overloaded and rejects 3 requests a second",
                                        description: "Its disk or CPU cannot keep up: add nodes, or reduce the load. eddyctl members shows whether its share of the data is too large."}}]
      - eval_time: 3m
        alertname: EddyDiskFull
        exp_alerts: [{exp_labels: {severity: critical, instance: n1},
                      exp_annotations: {summary: "n1 is out of disk space and refuses writes",
                                        description: "Other nodes hold hints for it. Free disk space, or add nodes."}}]
      - eval_time: 3m
        alertname: EddyDiskRots
        exp_alerts: [{exp_labels: {severity: warning, instance: n2},
                      exp_annotations: {summary: "n2 has corrupt records on its disk",
                                        description: "The other replicas serve those keys. Restart or replace any replica that is down, because the repair needs all of them. If it happens again, replace the disk."}}]
      - eval_time: 12m
        alertname: EddyStoreFails
        exp_alerts: [{exp_labels: {severity: critical, instance: n1},
                      exp_annotations: {summary: "n1 has disk read or write errors",
                                        description: "Its log names the file. The other replicas serve its keys meanwhile. If the disk is failing, replace the node."}}]

  - name: replicas are unproven, and a change is held up
    interval: 1m
    input_series:
      - {series: 'eddy_equal_seconds_ago{instance="n1"}', values: '0+60x500'}
      - {series: 'eddy_equal_seconds_ago{instance="n2"}', values: '60x500'}
      - {series: 'eddy_layout_newest{instance="n1"}', values: '2x500'}
      - {series: 'eddy_layout_version{instance="n1"}', values: '1x500'}
      - {series: 'eddy_layout_version{instance="n2"}', values: '1x500'}
    alert_rule_test:
      - {eval_time: 6h, alertname: EddyReplicasUnproven}
      - eval_time: 7h
        alertname: EddyReplicasUnproven
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "The replicas on n1 have not been verified in sync for 7h 0m 0s",
                                        description: "Usually a replica is down: eddyctl repair status --partitions lists the partitions, and eddyctl repair --all --wait repairs them now."}}]
      - {eval_time: 50m, alertname: EddyChangeHeldUp}
      - eval_time: 2h
        alertname: EddyChangeHeldUp
        exp_alerts: [{exp_labels: {severity: warning},
                      exp_annotations: {summary: "A membership change has been in progress for an hour",
                                        description: "eddyctl members shows which node is not done: restart it, or remove it with eddyctl cluster leave NODE --force."}}]

  - name: a node is slow, and so are its loop and its disk
    interval: 1m
    input_series:
      - {series: 'eddy_request_seconds_bucket{instance="n1",operation="get",result="ok",le="0.524288"}', values: '0+0x30'}
      - {series: 'eddy_request_seconds_bucket{instance="n1",operation="get",result="ok",le="1.048576"}', values: '0+100x30'}
      - {series: 'eddy_request_seconds_bucket{instance="n1",operation="get",result="ok",le="+Inf"}', values: '0+100x30'}
      # What fails may take long.
      - {series: 'eddy_request_seconds_bucket{instance="n1",operation="put",result="unknown",le="0.524288"}', values: '0+0x30'}
      - {series: 'eddy_request_seconds_bucket{instance="n1",operation="put",result="unknown",le="2.097152"}', values: '0+100x30'}
      - {series: 'eddy_request_seconds_bucket{instance="n1",operation="put",result="unknown",le="+Inf"}', values: '0+100x30'}
      - {series: 'eddy_request_seconds_bucket{instance="n2",operation="get",result="ok",le="0.001024"}', values: '0+100x30'}
      - {series: 'eddy_request_seconds_bucket{instance="n2",operation="get",result="ok",le="+Inf"}', values: '0+100x30'}
      - {series: 'eddy_loop_busy_seconds_bucket{instance="n1",le="0.065536"}', values: '0+0x30'}
      - {series: 'eddy_loop_busy_seconds_bucket{instance="n1",le="0.131072"}', values: '0+100x30'}
      - {series: 'eddy_loop_busy_seconds_bucket{instance="n1",le="+Inf"}', values: '0+100x30'}
      - {series: 'eddy_loop_busy_seconds_bucket{instance="n2",le="0.065536"}', values: '0+100x30'}
      - {series: 'eddy_loop_busy_seconds_bucket{instance="n2",le="+Inf"}', values: '0+100x30'}
      - {series: 'eddy_sync_seconds_bucket{instance="n1",le="0.524288"}', values: '0+0x30'}
      - {series: 'eddy_sync_seconds_bucket{instance="n1",le="1.048576"}', values: '0+100x30'}
      - {series: 'eddy_sync_seconds_bucket{instance="n1",le="+Inf"}', values: '0+100x30'}
      - {series: 'eddy_loop_hangs_total{instance="n1"}', values: '0x14 1x15'}
      - {series: 'eddy_sync_hangs_total{instance="n1"}', values: '0x30'}
      - {series: 'eddy_loop_hangs_total{instance="n2"}', values: '3x30'}
      - {series: 'eddy_engine_stalled{instance="n1"}', values: '1x30'}
      - {series: 'eddy_engine_stalled{instance="n2"}', values: '1 1 0x28'}
      - {series: 'process_open_fds{job="eddy",instance="n1"}', values: '900x30'}
      - {series: 'process_max_fds{job="eddy",instance="n1"}', values: '1000x30'}
      - {series: 'process_open_fds{job="eddy",instance="n2"}', values: '100x30'}
      - {series: 'process_max_fds{job="eddy",instance="n2"}', values: '1000x30'}
      - {series: 'process_open_fds{job="other",instance="x"}', values: '900x30'}
      - {series: 'process_max_fds{job="other",instance="x"}', values: '1000x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: EddySlow}
      - eval_time: 20m
        alertname: EddySlow
        exp_alerts: [{exp_labels: {severity: warning, instance: n1, operation: get},
                      exp_annotations: {summary: "The p99 latency of get on n1 is 1.043s",
                                        description: "eddyctl doctor names a slow node; the dashboard shows whether its event loop or its disk syncs are slow."}}]
      - {eval_time: 14m, alertname: EddyHangs}
      - eval_time: 20m
        alertname: EddyHangs
        exp_alerts: [{exp_labels: {severity: critical, instance: n1},
                      exp_annotations: {summary: "n1 stalled for several seconds",
                                        description: "Its log says what stalled: the event loop for 2 s (find where with top -H or gdb -p), or a disk sync for 10 s (replace a failing disk and its node)."}}]
      - eval_time: 20m
        alertname: EddyLoopBusy
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "The p99 event-loop iteration of n1 takes 130.4ms",
                                        description: "eddyctl top shows its load. Add nodes, reduce the load, or use smaller values. For isolated pauses, check whether the machine swaps."}}]
      - eval_time: 20m
        alertname: EddySyncSlow
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "The p99 disk sync on n1 takes 1.043s",
                                        description: "Durable writes wait for each sync. Check the node's disk, and other programs that write to it."}}]
      - eval_time: 10m
        alertname: EddyStoreStalls
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "n1 stalls writes because compaction cannot keep up",
                                        description: "Reduce the write load until eddy_engine_compaction_pending_bytes falls. If it never does, the disk is too slow."}}]
      - eval_time: 10m
        alertname: EddyFilesNearlyOut
        exp_alerts: [{exp_labels: {severity: warning, job: eddy, instance: n1},
                      exp_annotations: {summary: "n1 uses 90% of its open-file limit",
                                        description: "Raise LimitNOFILE of its service (systemctl edit eddyd), or have clients open fewer connections."}}]

  - name: a disk fills up
    interval: 1m
    input_series:
      - {series: 'eddy_disk_bytes{instance="n1"}', values: '1000x600'}
      - {series: 'eddy_disk_free_bytes{instance="n1"}', values: '250-0.1x600'}
      # As fast, and with much room.
      - {series: 'eddy_disk_bytes{instance="n2"}', values: '1000x600'}
      - {series: 'eddy_disk_free_bytes{instance="n2"}', values: '900-1x500'}
      # Little room, but that does not change.
      - {series: 'eddy_disk_bytes{instance="n3"}', values: '1000x600'}
      - {series: 'eddy_disk_free_bytes{instance="n3"}', values: '100x600'}
    alert_rule_test:
      - eval_time: 8h
        alertname: EddyDiskFillsUp
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "The disk of n1 will be full within three days at this rate",
                                        description: "Free disk space or add nodes before the node refuses writes; eddyctl members shows the share of each node."}}]

  - name: certificates expire, a renewal is refused, and logins fail
    interval: 1m
    input_series:
      - {series: 'eddy_certificate_days_left{instance="n1"}', values: '5x20'}
      - {series: 'eddy_certificate_days_left{instance="n2"}', values: '60x20'}
      # The intermediate of n1 expires first; n2 has none, and n3 has time.
      - {series: 'eddy_intermediate_days_left{instance="n1"}', values: '3x20'}
      - {series: 'eddy_authority_days_left{instance="n1"}', values: '3x20'}
      - {series: 'eddy_authority_days_left{instance="n2"}', values: '20x20'}
      - {series: 'eddy_intermediate_days_left{instance="n3"}', values: '300x20'}
      - {series: 'eddy_authority_days_left{instance="n3"}', values: '300x20'}
      - {series: 'eddy_certificate_renewal_refused{instance="n1"}', values: '1x20'}
      # Caught between the copies of certificate and key.
      - {series: 'eddy_certificate_renewal_refused{instance="n2"}', values: '0x14 1 0x5'}
      - {series: 'eddy_logins_failed_total{instance="n1"}', values: '0+60x20'}
      - {series: 'eddy_logins_failed_total{instance="n2"}', values: '0+1x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: EddyCertificateExpires
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "The TLS certificate of n1 expires in 5 days",
                                        description: "Renew it (eddyctl cert rotate) and copy the files to the node, which reloads them within seconds."}}]
      - eval_time: 15m
        alertname: EddyIntermediateExpires
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "An intermediate CA certificate of n1 expires in 3 days",
                                        description: "Get a renewed intermediate certificate from your CA and put it after the node's certificate in the certificate file."}}]
      - eval_time: 15m
        alertname: EddyAuthorityExpires
        exp_alerts: [{exp_labels: {severity: warning, instance: n2},
                      exp_annotations: {summary: "The CA certificate of n2 expires in 20 days",
                                        description: "Rotate the CA, starting with eddyctl cert rotate --authority add. See docs/operate/security.md."}}]
      - eval_time: 15m
        alertname: EddyCertificateRenewalRefused
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "n1 refused its new certificate files",
                                        description: "It still uses the previous ones, and its log says what is wrong. Fix the files before the node restarts."}}]
      - eval_time: 15m
        alertname: EddyLoginsFail
        exp_alerts: [{exp_labels: {severity: warning, instance: n1},
                      exp_annotations: {summary: "60 logins a minute fail on n1",
                                        description: "A client has an outdated password, or someone is guessing. The node's log and ACL LOG show the user and the address."}}]

  - name: n1 keeps starting elections
    interval: 1m
    input_series:
      - {series: 'eddy_log_elections_total{instance="n1"}', values: "0+60x20"}
    alert_rule_test:
      - eval_time: 15m
        alertname: EddyElectionsRepeat
        exp_alerts: [{exp_labels: {severity: warning, instance: "n1"},
                      exp_annotations: {summary: "n1 keeps starting elections",
                                        description: "Commands wait during each one. Run eddyctl doctor to find the slow node or link."}}]

  - name: Requests to redis:0 fail on n1
    interval: 1m
    input_series:
      - {series: 'eddy_bucket_requests_total{instance="n1", bucket="redis:0", outcome="failed"}', values: "0+60x20"}
    alert_rule_test:
      - eval_time: 15m
        alertname: EddyDatabaseOrTableFails
        exp_alerts: [{exp_labels: {severity: warning, bucket: "redis:0", instance: "n1"},
                      exp_annotations: {summary: "Requests to redis:0 fail on n1",
                                        description: "Run eddyctl status to see which of its replicas are missing."}}]

  - name: n1 drops undo pages
    interval: 1m
    input_series:
      - {series: 'eddy_undo_shortened{instance="n1"}', values: "1x10"}
      - {series: 'eddy_undo_shortened{instance="n2"}', values: "0x10"}
    alert_rule_test:
      - eval_time: 5m
        alertname: EddyRecoveryWindowShortened
        exp_alerts: [{exp_labels: {severity: warning, instance: "n1"},
                      exp_annotations: {summary: "n1 has shortened its recovery window for lack of disk space",
                                        description: "Free disk space and make a backup. Then enlarge the disk, or lower undo_hours."}}]

  - name: Query fails on n1
    interval: 1m
    input_series:
      - {series: 'eddy_dynamodb_requests_total{instance="n1", operation="Query", outcome="throttled"}', values: "0+60x20"}
    alert_rule_test:
      - eval_time: 15m
        alertname: EddyDynamoDbFails
        exp_alerts: [{exp_labels: {severity: warning, operation: "Query", instance: "n1"},
                      exp_annotations: {summary: "Query fails on n1",
                                        description: "The node is overloaded or lacks a quorum. Run eddyctl doctor."}}]

  - name: the stream of orders is stuck, and that of visits only waits for a new mover
    interval: 1m
    input_series:
      - {series: 'eddy_stream_delay_seconds{instance="n1", table="orders"}', values: "0+60x10"}
      - {series: 'eddy_stream_delay_seconds{instance="n2", table="orders"}', values: "0+50x10"}
      - {series: 'eddy_stream_delay_seconds{instance="n1", table="visits"}', values: "10x10"}
    alert_rule_test:
      - eval_time: 5m
        alertname: EddyStreamBehind
        exp_alerts: [{exp_labels: {severity: warning, table: "orders"},
                      exp_annotations: {summary: "The stream of table orders is 5m 0s behind",
                                        description: "Its changes wait in their items, which refuse writes once they hold 1 MiB of them. Run eddyctl doctor."}}]

  - name: backups have stopped, which the new node n2 does not know yet
    interval: 5m
    input_series:
      - {series: 'eddy_backup_age_seconds{instance="n1"}', values: "1800x160"}
      - {series: 'eddy_backup_overdue{instance="n1"}', values: "1x160"}
      - {series: 'eddy_backup_timestamp_seconds{instance="n1"}', values: "1000000x160"}
      - {series: 'eddy_backup_verified_timestamp_seconds{instance="n1"}', values: "0x160"}
      - {series: 'eddy_backup_failing{instance="n1"}', values: "1x160"}
      - {series: 'eddy_backup_damaged{instance="n1"}', values: "1x160"}
      - {series: 'eddy_backup_age_seconds{instance="n2"}', values: "0x160"}
      - {series: 'eddy_backup_overdue{instance="n2"}', values: "0x160"}
      - {series: 'eddy_backup_timestamp_seconds{instance="n2"}', values: "0x160"}
    alert_rule_test:
      - eval_time: 13h
        alertname: EddyBackupOverdue
        exp_alerts: [{exp_labels: {severity: critical},
                      exp_annotations: {summary: "The last good backup is 30m 0s old",
                                        description: "Losing all nodes would cost the writes of that time. Run eddyctl doctor, and check that eddyctl backup run is running."}}]
      - eval_time: 13h
        alertname: EddyBackupFails
        exp_alerts: [{exp_labels: {severity: warning},
                      exp_annotations: {summary: "Backups cannot be made, thinned out or verified",
                                        description: "eddyctl doctor shows the last error."}}]
      - eval_time: 13h
        alertname: EddyBackupDamaged
        exp_alerts: [{exp_labels: {severity: warning},
                      exp_annotations: {summary: "The last verification has found a damaged backup",
                                        description: "eddyctl doctor names the file. Check the backup storage, and verify the older backups."}}]
      - eval_time: 13h
        alertname: EddyBackupUnverified
        exp_alerts: [{exp_labels: {severity: warning},
                      exp_annotations: {summary: "No backup of the last week was verified",
                                        description: "Run eddyctl backup verify, or use eddyctl backup run, which verifies daily."}}]

  - name: backups cover all buckets but two
    interval: 5m
    input_series:
      - {series: 'eddy_backup_age_seconds{instance="n1"}', values: "1800x10"}
      - {series: 'eddy_backup_overdue{instance="n1"}', values: "1x10"}
      - {series: 'eddy_backup_timestamp_seconds{instance="n1"}', values: "1000000x10"}
      - {series: 'eddy_backup_bucket_age_seconds{instance="n1",bucket="pages"}', values: "1800x10"}
      - {series: 'eddy_backup_bucket_age_seconds{instance="n1",bucket="new"}', values: "0x10"}
    alert_rule_test:
      - eval_time: 30m
        alertname: EddyBackupOverdue
        exp_alerts: []
      - eval_time: 30m
        alertname: EddyBackupLacksBucket
        exp_alerts: [{exp_labels: {severity: critical, bucket: "pages"},
                      exp_annotations: {summary: "Bucket pages has no good backup of the last 30m 0s",
                                        description: "Too many of its replicas are down, so backups cover only other buckets. Run eddyctl doctor."}},
                     {exp_labels: {severity: critical, bucket: "new"},
                      exp_annotations: {summary: "Bucket new has no good backup",
                                        description: "Too many of its replicas are down, so backups cover only other buckets. Run eddyctl doctor."}}]

  - name: n2 is cut off, and has missed the last backups
    interval: 5m
    input_series:
      - {series: 'eddy_backup_age_seconds{instance="n1"}', values: "60x160"}
      - {series: 'eddy_backup_overdue{instance="n1"}', values: "0x160"}
      - {series: 'eddy_backup_timestamp_seconds{instance="n1"}', values: "9000x160"}
      - {series: 'eddy_backup_age_seconds{instance="n2"}', values: "8060x160"}
      - {series: 'eddy_backup_overdue{instance="n2"}', values: "1x160"}
      - {series: 'eddy_backup_timestamp_seconds{instance="n2"}', values: "1000x160"}
    alert_rule_test:
      - eval_time: 30m
        alertname: EddyBackupOverdue
        exp_alerts: []

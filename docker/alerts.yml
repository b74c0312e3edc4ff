# Prometheus alert rules for the metrics that each node serves at /metrics on its HTTP port. Each description says what to do.
# They assume a scrape job named eddy with all nodes as its targets.
groups:
  - name: eddy
    rules:
      - alert: EddyNodeDown
        expr: up{job="eddy"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: "The other replicas serve its keys. Restart it; it catches up by itself. If its disk is lost, see docs/operate/recovery.md."

      - alert: EddyNoNodeToSpare
        expr: count(up{job="eddy"} == 0) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} nodes are down"
          description: "Keys with two of their three replicas on these nodes have no quorum. Restart the nodes first; eddyctl status shows how many partitions are affected."

      - alert: EddyNodeNotReady
        expr: eddy_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          description: "eddyctl health --node HOST shows the reason, and the log shows since when."

      - alert: EddyPeerUnreachable
        expr: sum by (peer) (eddy_peer_reachable == bool 0) > 0 unless on() up{job="eddy"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes cannot reach {{ $labels.peer }}, although it is running"
          description: "Check the network and the firewall between the nodes: TCP and UDP on the peer port."

      - alert: EddyRegionBehind
        expr: min by (from, to) (eddy_region_lag_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Region {{ $labels.to }} is {{ $value | humanizeDuration }} behind {{ $labels.from }}"
          description: "Losing {{ $labels.from }} now would lose its writes of that time. eddyctl region list shows whether the link is down or too slow."

      - alert: EddyRegionLagUnknown
        expr: max by (from, to) (eddy_region_lag_known) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The lag from region {{ $labels.from }} to {{ $labels.to }} is unknown"
          description: "Start the nodes that are down (eddyctl status). While a new region is being filled, this is normal."

      - alert: EddyRequestsNotDone
        expr: rate(eddy_not_done_total[5m]) + rate(eddy_unknown_outcomes_total[5m]) > 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanize }} requests a second fail on {{ $labels.instance }}"
          description: "Too few replicas answer in time. Restart nodes that are down (eddyctl status), or check disks and load."

      - alert: EddyRefusesForLoad
        expr: rate(eddy_refused_busy_total[5m]) + rate(eddy_store_refused_busy_total[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded and rejects {{ $value | humanize }} requests a second"
          description: "Its disk or CPU cannot keep up: add nodes, or reduce the load. eddyctl members shows whether its share of the data is too large."

      - alert: EddySlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, operation, le) (rate(eddy_request_seconds_bucket{result="ok"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 latency of {{ $labels.operation }} on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "eddyctl doctor names a slow node; the dashboard shows whether its event loop or its disk syncs are slow."

      - alert: EddyHangs
        expr: increase(eddy_loop_hangs_total[10m]) > 0 or increase(eddy_sync_hangs_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} stalled for several seconds"
          description: "Its log says what stalled: the event loop for 2 s (find where with top -H or gdb -p), or a disk sync for 10 s (replace a failing disk and its node)."

      - alert: EddyLoopBusy
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(eddy_loop_busy_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 event-loop iteration of {{ $labels.instance }} takes {{ $value | humanizeDuration }}"
          description: "eddyctl top shows its load. Add nodes, reduce the load, or use smaller values. For isolated pauses, check whether the machine swaps."

      - alert: EddySyncSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(eddy_sync_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 disk sync on {{ $labels.instance }} takes {{ $value | humanizeDuration }}"
          description: "Durable writes wait for each sync. Check the node's disk, and other programs that write to it."

      - alert: EddyStoreStalls
        expr: eddy_engine_stalled > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stalls writes because compaction cannot keep up"
          description: "Reduce the write load until eddy_engine_compaction_pending_bytes falls. If it never does, the disk is too slow."

      - alert: EddyFilesNearlyOut
        expr: process_open_fds{job="eddy"} / process_max_fds{job="eddy"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its open-file limit"
          description: "Raise LimitNOFILE of its service (systemctl edit eddyd), or have clients open fewer connections."

      - alert: EddyDiskFillsUp
        expr: predict_linear(eddy_disk_free_bytes[6h], 3 * 86400) < 0 and eddy_disk_free_bytes / eddy_disk_bytes < 0.3
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within three days at this rate"
          description: "Free disk space or add nodes before the node refuses writes; eddyctl members shows the share of each node."

      - alert: EddyStoreFails
        expr: increase(eddy_store_errors_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has disk read or write errors"
          description: "Its log names the file. The other replicas serve its keys meanwhile. If the disk is failing, replace the node."

      - alert: EddyDiskFull
        expr: eddy_out_of_room > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is out of disk space and refuses writes"
          description: "Other nodes hold hints for it. Free disk space, or add nodes."

      - alert: EddyRecoveryWindowShortened
        expr: eddy_undo_shortened > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has shortened its recovery window for lack of disk space"
          description: "Free disk space and make a backup. Then enlarge the disk, or lower undo_hours."

      - alert: EddyBackupOverdue
        expr: min(eddy_backup_age_seconds and eddy_backup_overdue > 0) and min(eddy_backup_overdue and eddy_backup_timestamp_seconds > 0) > 0 unless on () eddy_backup_bucket_age_seconds
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The last good backup is {{ $value | humanizeDuration }} old"
          description: "Losing all nodes would cost the writes of that time. Run eddyctl doctor, and check that eddyctl backup run is running."

      - alert: EddyBackupLacksBucket
        expr: min by (bucket) (eddy_backup_bucket_age_seconds)
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Bucket {{ $labels.bucket }} has no good backup{{ if $value }} of the last {{ $value | humanizeDuration }}{{ end }}"
          description: "Too many of its replicas are down, so backups cover only other buckets. Run eddyctl doctor."

      - alert: EddyBackupFails
        expr: min(avg_over_time(eddy_backup_failing[10m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Backups cannot be made, thinned out or verified"
          description: "eddyctl doctor shows the last error."

      - alert: EddyBackupDamaged
        expr: max(eddy_backup_damaged) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The last verification has found a damaged backup"
          description: "eddyctl doctor names the file. Check the backup storage, and verify the older backups."

      - alert: EddyBackupUnverified
        expr: max(eddy_backup_timestamp_seconds) - max(eddy_backup_verified_timestamp_seconds) > 7 * 86400
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "No backup of the last week was verified"
          description: "Run eddyctl backup verify, or use eddyctl backup run, which verifies daily."

      - alert: EddyDiskRots
        expr: eddy_damaged_ranges > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has corrupt records on its disk"
          description: "The other replicas serve those keys. Restart or replace any replica that is down, because the repair needs all of them. If it happens again, replace the disk."

      - alert: EddyDataLost
        expr: max(eddy_lost_buckets) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} buckets have lost data with all its replicas"
          description: "eddyctl doctor names them. Restore a backup, or continue without the data: eddyctl cluster accept-loss."

      - alert: EddyClockWrong
        expr: eddy_clock_error_seconds > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }} is wrong by {{ $value }} seconds"
          description: "The node uses the time of the other machines meanwhile, and removes no expired keys. Set its clock, and check that NTP runs there."

      - alert: EddyReplicasUnproven
        expr: eddy_equal_seconds_ago > 6 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The replicas on {{ $labels.instance }} have not been verified in sync for {{ $value | humanizeDuration }}"
          description: "Usually a replica is down: eddyctl repair status --partitions lists the partitions, and eddyctl repair --all --wait repairs them now."

      - alert: EddyChangeHeldUp
        expr: max(eddy_layout_newest) > min(eddy_layout_version)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A membership change has been in progress for an hour"
          description: "eddyctl members shows which node is not done: restart it, or remove it with eddyctl cluster leave NODE --force."

      - alert: EddyElectionsRepeat
        expr: >-
          rate(eddy_log_elections_total[2m]) * 60 > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps starting elections"
          description: "Commands wait during each one. Run eddyctl doctor to find the slow node or link."

      - alert: EddyDatabaseOrTableFails
        expr: >-
          sum without (outcome) (rate(eddy_bucket_requests_total{outcome="failed"}[5m]))
          / sum without (outcome) (rate(eddy_bucket_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Requests to {{ $labels.bucket }} fail on {{ $labels.instance }}"
          description: "Run eddyctl status to see which of its replicas are missing."

      - alert: EddyDynamoDbFails
        expr: >-
          sum without (outcome) (rate(eddy_dynamodb_requests_total{outcome=~"throttled|unavailable|unknown"}[5m]))
          / sum without (outcome) (rate(eddy_dynamodb_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.operation }} fails on {{ $labels.instance }}"
          description: "The node is overloaded or lacks a quorum. Run eddyctl doctor."

      - alert: EddyStreamBehind
        expr: max without (instance) (eddy_stream_delay_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The stream of table {{ $labels.table }} is {{ $value | humanizeDuration }} behind"
          description: "Its changes wait in their items, which refuse writes once they hold 1 MiB of them. Run eddyctl doctor."

      - alert: EddyCertificateExpires
        expr: eddy_certificate_days_left < 14
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires in {{ $value }} days"
          description: "Renew it (eddyctl cert rotate) and copy the files to the node, which reloads them within seconds."

      - alert: EddyIntermediateExpires
        expr: eddy_intermediate_days_left < 30
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "An intermediate CA certificate of {{ $labels.instance }} expires in {{ $value }} days"
          description: "Get a renewed intermediate certificate from your CA and put it after the node's certificate in the certificate file."

      - alert: EddyAuthorityExpires
        # The gauge covers the whole chain, so it equals the intermediate's if that expires first.
        expr: eddy_authority_days_left < 30 unless eddy_authority_days_left == eddy_intermediate_days_left
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The CA certificate of {{ $labels.instance }} expires in {{ $value }} days"
          description: "Rotate the CA, starting with eddyctl cert rotate --authority add. See docs/operate/security.md."

      - alert: EddyCertificateRenewalRefused
        expr: eddy_certificate_renewal_refused > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused its new certificate files"
          description: "It still uses the previous ones, and its log says what is wrong. Fix the files before the node restarts."

      - alert: EddyLoginsFail
        expr: rate(eddy_logins_failed_total[5m]) * 60 > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} logins a minute fail on {{ $labels.instance }}"
          description: "A client has an outdated password, or someone is guessing. The node's log and ACL LOG show the user and the address."

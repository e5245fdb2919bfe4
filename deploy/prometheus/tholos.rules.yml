# Alerts for a Tholos cluster. `severity: page`: data or service are at risk now; `ticket`: within days.
# `runbook` is a path in the source tree and the tarball. The Debian package has the pages under /usr/share/doc/tholos-server.
groups:
  - name: tholos
    rules:
      - alert: TholosNodeDown
        expr: up{job="tholos"} == 0 or (up == 0 and on (job, instance) last_over_time(tholos_build_info[1d]))
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Start it again with the same data directory. Repair brings it up to date."
          runbook: docs/runbooks/node-down.md
      # Prometheus forgets a deleted pod, so only the other nodes can report it.
      - alert: TholosMemberDown
        expr: max by (job, namespace) (tholos_gossip_down_nodes) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} members of the cluster are down"
          description: "`tholos status` shows which. Start them again, or replace or remove them."
          runbook: docs/runbooks/node-down.md
      - alert: TholosClusterGone
        expr: >-
          count by (job, namespace) (last_over_time(tholos_build_info[1h]))
          unless count by (job, namespace) (tholos_build_info)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "No node of the cluster reports metrics any more"
          description: "All nodes are down or deleted, or Prometheus cannot reach them."
          runbook: docs/runbooks/node-down.md
      - alert: TholosCertificateExpires
        expr: tholos_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} expires within 30 days"
          description: "Renew it; the node needs no restart."
          runbook: docs/guides/rotate-certificates.md
      - alert: TholosCertificateExpiresNow
        expr: tholos_certificate_expiry_timestamp_seconds - time() < 3 * 86400
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} expires within 3 days"
          description: "After that, new connections fail. Renew it; the node needs no restart."
          runbook: docs/guides/rotate-certificates.md
      - alert: TholosRequestsUnavailable
        expr: sum by (instance, operation) (rate(tholos_coordinator_unavailable_total[5m])) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $labels.operation }} requests: too few replicas are alive"
          description: "`tholos status` shows which nodes are down."
          runbook: docs/runbooks/requests-fail.md#unavailable
      - alert: TholosRequestsTimeOut
        expr: >-
          sum by (instance) (rate(tholos_coordinator_timeouts_total[5m]))
          > 0.01 * sum by (instance) (rate(tholos_coordinator_latency_seconds_count[5m]))
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "More than 1 % of the requests through {{ $labels.instance }} time out"
          description: "Look for a replica that is slow: its disk, its processors, or writes that are slowed down because flushes lag."
          runbook: docs/runbooks/requests-fail.md#timeouts-and-slow-requests
      - alert: TholosSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, operation, le)
          (rate(tholos_coordinator_latency_seconds_bucket{operation=~"read|write"}[5m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "One {{ $labels.operation }} in a hundred through {{ $labels.instance }} takes longer than half a second"
          description: "The log names slow requests, with their tables."
          runbook: docs/runbooks/requests-fail.md#timeouts-and-slow-requests
      - alert: TholosOverloaded
        expr: >-
          sum by (instance) (rate(tholos_coordinator_overloaded_total[5m]))
          + sum by (instance) (rate(tholos_native_overloaded_total[5m])) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has refused requests for ten minutes because it has too many"
          description: "Add nodes, or let clients ask for less at a time."
          runbook: docs/runbooks/requests-fail.md#overloaded
      - alert: TholosWritesSlowedDown
        expr: sum by (instance) (rate(tholos_storage_write_delay_microseconds_total[5m])) > 100000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} slows writes down: flushes lag behind"
          description: "The disk is too slow for what is written, or busy with something else."
          runbook: docs/runbooks/requests-fail.md#timeouts-and-slow-requests
      - alert: TholosDiskNearlyFull
        expr: (tholos_disk_room_bytes + tholos_disk_reclaimable_bytes or tholos_disk_free_bytes) / tholos_disk_bytes < 0.025 or tholos_disk_full == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has almost no disk space left for new data"
          description: "Remove snapshots that you no longer need, or add nodes. A full disk refuses writes; nothing is lost."
          runbook: docs/runbooks/disk-full.md
      - alert: TholosDiskFillsUp
        expr: (tholos_disk_room_bytes + tholos_disk_reclaimable_bytes or tholos_disk_free_bytes) / tholos_disk_bytes < 0.1
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has less than a tenth of its disk left for new data"
          description: "Compaction writes more as the disk fills. Add nodes, or remove data or snapshots."
          runbook: docs/runbooks/disk-full.md
      - alert: TholosDiskSick
        expr: tholos_disk_state >= 2
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs, has failed or rejects writes"
          description: "Check the disk, and stop no other node meanwhile. The node returns by itself if the disk does."
          runbook: docs/runbooks/sick-disk.md
      - alert: TholosConnectionsRefused
        expr: increase(tholos_refused_connections_total[3m]) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} refuses new connections of clients"
          description: "Find the client that holds too many, or raise the node's limit of open files."
          runbook: docs/runbooks/requests-fail.md#refused-connections
      - alert: TholosRingChangeStuck
        expr: max by (job, namespace) (tholos_ring_waiting_nodes) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "A change of the ring has waited for half an hour"
          description: "`tholos tasks` says what it waits for, and how to go on."
          runbook: docs/runbooks/ring-change-stuck.md
      - alert: TholosRemovalDue
        expr: max by (job, namespace) (tholos_ring_removals_due) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "A dead node is going to be removed (remove_dead_after)"
          description: "`tholos doctor` says when. If the node is to come back, start it, or run `tholos can-stop NODE --reserve --for SECONDS`."
          runbook: docs/runbooks/dead-node.md#unattended-removal
      - alert: TholosDataCorrupt
        expr: sum by (instance) (increase(tholos_storage_corrupt_reads_total[1h])) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has met damaged data on its disk"
          description: "Other replicas answer meanwhile. The log names the file."
          runbook: docs/runbooks/corrupt-sstable.md
      - alert: TholosFlushesFail
        expr: sum by (instance) (increase(tholos_failed_flushes_total[15m])) > 0
        for: 15m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot write its memtables to disk"
          description: "The log says why. What was acknowledged is in the commit log."
          runbook: docs/runbooks/sync-failed.md
      - alert: TholosJobFails
        expr: max by (instance, name) (tholos_job_failing) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "The job {{ $labels.name }} keeps failing on {{ $labels.instance }}"
          description: "`tholos tasks --jobs` shows its error."
          runbook: docs/reference/jobs.md
      - alert: TholosRepairNeeded
        expr: max by (instance) (tholos_repair_needed_ranges) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} knows of nodes that lack writes"
          description: "`tholos repair status` says what the repair waits for. They are repaired when all their replicas are up."
          runbook: docs/runbooks/missing-writes.md
      - alert: TholosRepairOverdue
        expr: max by (instance) (tholos_repair_overdue_tables) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has tables that are overdue for repair and keep their tombstones"
          description: "`tholos repair status` says what the repair waits for."
          runbook: docs/runbooks/missing-writes.md
      - alert: TholosDataIncomplete
        expr: max by (instance) (tholos_repair_incomplete_tables) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has lost data, and serves no reads of it until repair has restored it"
          description: "`tholos repair status` says what the repair waits for."
          runbook: docs/runbooks/missing-writes.md
      - alert: TholosDataLost
        expr: max by (instance) (tholos_repair_unrecoverable_tables) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has lost rows that no other replica can restore"
          description: "`tholos repair status` names the lost token ranges."
          runbook: docs/runbooks/corrupt-sstable.md#there-is-no-other-replica
      - alert: TholosBackupOverdue
        expr: >-
          max by (job, namespace) (time() - tholos_backup_last_success_timestamp_seconds
          > 1.5 * (tholos_backup_interval_seconds > 0))
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The last good backup is older than its schedule allows"
          description: "`tholos backup status` on each node shows why its last backup failed."
          runbook: docs/runbooks/backups-fail.md
      - alert: TholosLogShippingBehind
        expr: time() - (tholos_backup_log_shipped_timestamp_seconds > 0) > 2 * 3600
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not shipped its commit log for two hours"
          description: "Its log says why. Unshipped segments take disk space, and their writes are in no backup."
          runbook: docs/runbooks/backups-fail.md
      - alert: TholosRestoreWindowBehind
        expr: tholos_backup_window_behind == 1
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "The backups and shipped logs cannot restore the cluster to the present"
          description: "`tholos backup list` shows the last time that can be restored. Check `tholos backup status`, then take a backup."
          runbook: docs/runbooks/backups-fail.md
      - alert: TholosClockWrong
        expr: abs(tholos_gossip_clock_ahead_microseconds) > 500000
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} is more than half a second off the cluster's"
          description: "Set it right (chronyc makestep). Beyond clock_skew_max the node refuses writes that need its clock."
          runbook: docs/runbooks/clock-skew.md
      - alert: TholosSchemaLogWithoutLeader
        expr: sum by (job, namespace) (tholos_metadata_log_leads) == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Schema and ring cannot be changed: the metadata log has no leader"
          description: "A majority of its voters must be alive; `tholos metadata` lists them. Reads and writes go on."
          runbook: docs/runbooks/schema-changes-fail.md
      - alert: TholosRestartsOften
        expr: changes(process_start_time_seconds[1h]) > 3 and on (job, instance) last_over_time(tholos_build_info[1h])
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has started more than three times within an hour"
          description: "The last lines of its log say why it ended."
          runbook: docs/runbooks/node-down.md

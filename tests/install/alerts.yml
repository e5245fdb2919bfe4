# For `promtool test rules`: the alerts work under any job name, as with Kubernetes service discovery.
rule_files: [../../deploy/prometheus/tholos.rules.yml]
evaluation_interval: 1m
tests:
  - name: a node stops responding, and so does a program that is not Tholos
    interval: 1m
    input_series:
      - {series: 'up{job="pods", instance="a"}', values: 1 1 0x10}
      - {series: 'up{job="pods", instance="b"}', values: 1x12}
      - {series: 'up{job="pods", instance="web"}', values: 0x12}
      - {series: 'tholos_build_info{job="pods", instance="a"}', values: 1 1 stale}
      - {series: 'tholos_build_info{job="pods", instance="b"}', values: 1x12}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="TholosNodeDown", instance="a"}', value: 1}]
  - name: a pod is deleted in one namespace, and all pods in another
    interval: 1m
    input_series:
      - {series: 'tholos_gossip_down_nodes{job="pods", namespace="one", instance="b"}', values: 0 0 1x10}
      - {series: 'tholos_build_info{job="pods", namespace="one", instance="b"}', values: 1x12}
      - {series: 'tholos_build_info{job="pods", namespace="all", instance="c"}', values: 1 1 stale}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TholosMemberDown", namespace="one"}', value: 1}
          - {labels: '{alertname="TholosClusterGone", namespace="all"}', value: 1}
  - name: certificates expire in 10 days and in 100
    interval: 1m
    input_series:
      - {series: 'tholos_certificate_expiry_timestamp_seconds{file="node.crt"}', values: 864000x2}
      - {series: 'tholos_certificate_expiry_timestamp_seconds{file="ca.crt"}', values: 8640000x2}
    promql_expr_test:
      - expr: count by (alertname, file) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{alertname="TholosCertificateExpires", file="node.crt"}', value: 1}]
  - name: hourly backups stop in one cluster, go on in another, and are not scheduled in a third
    interval: 1m
    input_series:
      - {series: 'tholos_backup_interval_seconds{namespace="stopped"}', values: 3600x200}
      - {series: 'tholos_backup_last_success_timestamp_seconds{namespace="stopped"}', values: 60x200}
      - {series: 'tholos_backup_log_shipped_timestamp_seconds{namespace="stopped"}', values: 60x200}
      - {series: 'tholos_backup_interval_seconds{namespace="well"}', values: 3600x200}
      - {series: 'tholos_backup_last_success_timestamp_seconds{namespace="well"}', values: 0+60x200}
      - {series: 'tholos_backup_log_shipped_timestamp_seconds{namespace="well"}', values: 0+60x200}
      - {series: 'tholos_backup_interval_seconds{namespace="none"}', values: 0x200}
      - {series: 'tholos_backup_last_success_timestamp_seconds{namespace="none"}', values: 0x200}
      - {series: 'tholos_backup_log_shipped_timestamp_seconds{namespace="none"}', values: 0x200}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 180m
        exp_samples:
          - {labels: '{alertname="TholosBackupOverdue", namespace="stopped"}', value: 1}
          - {labels: '{alertname="TholosLogShippingBehind", namespace="stopped"}', value: 1}
  - name: the restore window stays behind in one cluster, and a backup mends it in another
    interval: 1m
    input_series:
      - {series: 'tholos_backup_window_behind{namespace="behind"}', values: 1x40}
      - {series: 'tholos_backup_window_behind{namespace="mended"}', values: 1x28 0x11}
    promql_expr_test:
      - expr: count by (alertname, namespace) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 31m
        exp_samples: [{labels: '{alertname="TholosRestoreWindowBehind", namespace="behind"}', value: 1}]
  - name: one disk is slow, one hangs briefly, one keeps hanging, and one has failed
    interval: 1m
    input_series:
      - {series: 'tholos_disk_state{instance="slow"}', values: 1x5}
      - {series: 'tholos_disk_state{instance="brief"}', values: 0 2 0x3}
      - {series: 'tholos_disk_state{instance="hanging"}', values: 0 2x4}
      - {series: 'tholos_disk_state{instance="failed"}', values: 0 3x4}
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="TholosDiskSick", instance="hanging"}', value: 1}
          - {labels: '{alertname="TholosDiskSick", instance="failed"}', value: 1}
  - name: connections are refused, a ring change waits, and a removal is due, each briefly and for long
    interval: 1m
    input_series:
      - {series: 'tholos_refused_connections_total{namespace="brief"}', values: 0 5x39}
      - {series: 'tholos_refused_connections_total{namespace="long"}', values: 0+5x40}
      - {series: 'tholos_ring_waiting_nodes{namespace="brief"}', values: 1x20 0x19}
      - {series: 'tholos_ring_waiting_nodes{namespace="long"}', values: 1x40}
      - {series: 'tholos_ring_removals_due{namespace="brief"}', values: 1 0x39}
      - {series: 'tholos_ring_removals_due{namespace="long"}', values: 1x40}
    promql_expr_test:
      - expr: count by (alertname, namespace) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="TholosConnectionsRefused", namespace="long"}', value: 1}
          - {labels: '{alertname="TholosRingChangeStuck", namespace="long"}', value: 1}
          - {labels: '{alertname="TholosRemovalDue", namespace="long"}', value: 1}

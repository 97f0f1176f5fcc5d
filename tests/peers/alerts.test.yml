# Unit tests of the alert rules, for  promtool test rules . Each cluster is one case, and "well" must never fire.
rule_files: [../../packages/cli/deploy/alerts.yml]
tests:
  - name: quorum and machines
    interval: 1m
    input_series:
      - { series: 'up{job="reknit-member", cluster="well", host="a"}', values: 1x30 }
      - { series: 'etcd_server_has_leader{job="reknit-member", cluster="well", host="a"}', values: 1x10 0 1x19 }
      # This machine reboots.
      - { series: 'up{job="reknit-member", cluster="well", host="b"}', values: 1x10 0x8 1x10 }
      - { series: 'up{job="reknit-member", cluster="leaderless", host="a"}', values: 1x30 }
      - { series: 'etcd_server_has_leader{job="reknit-member", cluster="leaderless", host="a"}', values: 0x30 }
      - { series: 'up{job="reknit-member", cluster="off", host="a"}', values: 0x30 }
      - { series: 'up{job="reknit-member", cluster="weak", host="a"}', values: 1x30 }
      - { series: 'etcd_server_has_leader{job="reknit-member", cluster="weak", host="a"}', values: 1x30 }
      - { series: 'up{job="reknit-agent", cluster="weak", host="b"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{job="reknit-member", cluster="weak", host="c"}', values: 0x30 }
    promql_expr_test:
      - expr: count by (alertname, cluster, host) (count_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="ReknitNoQuorum", cluster="leaderless"}', value: 1 }
          - { labels: '{alertname="ReknitNoQuorum", cluster="off"}', value: 1 }
          - { labels: '{alertname="ReknitMachineLost", cluster="weak", host="b"}', value: 1 }
          - { labels: '{alertname="ReknitMachineLost", cluster="weak", host="c"}', value: 1 }

  - name: tolerance
    interval: 1m
    input_series:
      - { series: 'reknit_voters{job="reknit-member", cluster="well", host="a"}', values: 3x30 }
      - { series: 'reknit_failure_tolerance{job="reknit-member", cluster="well", host="a"}', values: 1x10 0x8 1x10 }
      - { series: 'up{job="reknit-member", cluster="well", host="a"}', values: 1x30 }
      - { series: 'up{job="reknit-member", cluster="well", host="b"}', values: 1x30 }
      - { series: 'reknit_voters{job="reknit-member", cluster="single", host="a"}', values: 1x30 }
      - { series: 'reknit_failure_tolerance{job="reknit-member", cluster="single", host="a"}', values: 0x30 }
      - { series: 'up{job="reknit-member", cluster="single", host="a"}', values: 1x30 }
      - { series: 'reknit_voters{job="reknit-member", cluster="rolled-back", host="a"}', values: 5x30 }
      - { series: 'reknit_failure_tolerance{job="reknit-member", cluster="rolled-back", host="a"}', values: 0x30 }
      - { series: 'up{job="reknit-member", cluster="rolled-back", host="a"}', values: 1x30 }
      - { series: 'up{job="reknit-member", cluster="rolled-back", host="b"}', values: 1x30 }
      - { series: 'up{job="reknit-member", cluster="rolled-back", host="c"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (cluster) (count_over_time(ALERTS{alertname="ReknitNoTolerance", alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - { labels: '{cluster="rolled-back"}', value: 1 }

  - name: forks
    interval: 1m
    input_series:
      - { series: 'reknit_history_forked{job="reknit-member", cluster="well", host="a"}', values: 0x10 1x2 0x17 }
      - { series: 'reknit_kept_forks{job="reknit-member", cluster="well", host="a"}', values: 0x30 }
      - { series: 'reknit_history_forked{job="reknit-member", cluster="stuck", host="a"}', values: 1x30 }
      - { series: 'reknit_kept_forks{job="reknit-member", cluster="healed", host="a"}', values: 0x10 1x19 }
      - { series: 'reknit_kept_forks{job="reknit-member", cluster="discarded", host="a"}', values: 1x10 0x19 }
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="ReknitForked", cluster="stuck"}', value: 1 }
          - { labels: '{alertname="ReknitForkKept", cluster="healed"}', value: 1 }

  - name: incidents, space and backups
    interval: 1m
    input_series:
      - { series: 'reknit_open_incidents{job="reknit-agent", cluster="well", host="a", phase="recovering"}', values: 1x30 }
      - { series: 'reknit_open_incidents{job="reknit-agent", cluster="stuck", host="a", phase="escalated"}', values: 1x30 }
      - { series: 'reknit_open_incidents{job="reknit-agent", cluster="stuck", host="b", phase="awaiting-approval"}', values: 1x30 }
      - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="reknit-member", cluster="well", host="a"}', values: 80x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="reknit-member", cluster="well", host="a"}', values: 100x30 }
      - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="reknit-member", cluster="full", host="a"}', values: 95x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="reknit-member", cluster="full", host="a"}', values: 100x30 }
      - { series: 'reknit_size_in_use_bytes{job="reknit-member", cluster="well", host="a", keyspace="orders/0"}', values: 80x30 }
      - { series: 'reknit_size_in_use_bytes{job="reknit-member", cluster="full", host="c", keyspace="orders/0"}', values: 10x30 }
      - { series: 'reknit_size_in_use_bytes{job="reknit-member", cluster="full", host="c", keyspace="orders/1"}', values: 95x30 }
      - { series: 'etcd_server_quota_backend_bytes{job="reknit-member", cluster="full", host="c"}', values: 100x30 }
      - { series: 'reknit_store_alarm{job="reknit-member", cluster="full", host="b", alarm="nospace"}', values: 1x30 }
      - { series: 'reknit_backup_active{job="reknit-agent", cluster="well", host="a"}', values: 0x30 }
      - { series: 'reknit_backup_active{job="reknit-agent", cluster="well", host="b"}', values: 1x30 }
      - { series: 'reknit_backup_lag_seconds{job="reknit-agent", cluster="well", host="b"}', values: 2x30 }
      - { series: 'reknit_backup_active{job="reknit-agent", cluster="idle", host="a"}', values: 0x30 }
      - { series: 'reknit_backup_lag_seconds{job="reknit-agent", cluster="behind", host="a"}', values: 0+60x30 }
      - { series: 'reknit_backup_problem{job="reknit-agent", cluster="damaged", host="a", kind="damaged"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (alertname, cluster, host) (count_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="ReknitNeedsOperator", cluster="stuck", host="a"}', value: 1 }
          - { labels: '{alertname="ReknitNeedsOperator", cluster="stuck", host="b"}', value: 1 }
          - { labels: '{alertname="ReknitStoreFull", cluster="full", host="c"}', value: 1 }
          - { labels: '{alertname="ReknitStoreFull", cluster="full", host="a"}', value: 1 }
          - { labels: '{alertname="ReknitStoreFull", cluster="full", host="b"}', value: 1 }
          - { labels: '{alertname="ReknitBackupBroken", cluster="idle"}', value: 1 }
          - { labels: '{alertname="ReknitBackupBroken", cluster="behind"}', value: 1 }
          - { labels: '{alertname="ReknitBackupBroken", cluster="damaged"}', value: 1 }

  - name: databases
    interval: 1m
    input_series:
      # It fails over once, and the agent on b is cut off and sees no primary.
      - { series: 'reknit_database_role{job="reknit-agent", cluster="well", name="db", host="a", role="primary"}', values: 1x10 stale 1x19 }
      - { series: 'reknit_database_role{job="reknit-agent", cluster="well", name="db", host="a", role="replica"}', values: 1x30 }
      - { series: 'reknit_database_can_fail_over{job="reknit-agent", cluster="well", name="db", host="a"}', values: 1x10 0x5 1x14 }
      - { series: 'reknit_database_role{job="reknit-agent", cluster="well", name="db", host="b", role="unknown"}', values: 1x30 }
      - { series: 'reknit_database_can_fail_over{job="reknit-agent", cluster="well", name="db", host="b"}', values: 0x30 }
      - { series: 'reknit_database_role{job="reknit-agent", cluster="headless", name="db", host="a", role="replica"}', values: 1x30 }
      - { series: 'reknit_database_can_fail_over{job="reknit-agent", cluster="headless", name="db", host="a"}', values: 0x30 }
      - { series: 'reknit_database_role{job="reknit-agent", cluster="alone", name="db", host="a", role="primary"}', values: 1x30 }
      - { series: 'reknit_database_can_fail_over{job="reknit-agent", cluster="alone", name="db", host="a"}', values: 0x30 }
      - { series: 'reknit_database_role{job="reknit-agent", cluster="stopped", name="db", host="a", role="stopped"}', values: 1x30 }
      - { series: 'reknit_condition{job="reknit-agent", cluster="stopped", name="db", kind="component", expected="true"}', values: 1x30 }
      - { series: 'reknit_database_role{job="reknit-agent", cluster="paused", name="db", host="a", role="primary"}', values: 1x30 }
      - { series: 'reknit_database_can_fail_over{job="reknit-agent", cluster="paused", name="db", host="a"}', values: 0x30 }
      - { series: 'reknit_condition{job="reknit-agent", cluster="paused", name="db", kind="component", expected="true"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (alertname, cluster, name) (count_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="ReknitNoPrimary", cluster="headless", name="db"}', value: 1 }
          - { labels: '{alertname="ReknitCannotFailOver", cluster="alone", name="db"}', value: 1 }

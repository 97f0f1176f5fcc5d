# Alerts that are worth waking somebody. What Reknit heals by itself raises none. The runbooks come with the package.
groups:
  - name: reknit
    rules:
      - alert: ReknitNoQuorum
        expr: |
          count by (cluster) (up{job="reknit-member"})
            unless max by (cluster) (etcd_server_has_leader{job="reknit-member"}) == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: No member of {{ $labels.cluster }} has a leader, so every write fails.
          runbook: docs/runbooks/quorum-lost.md

      # A machine that reboots is back within this time.
      - alert: ReknitMachineLost
        expr: |
          count by (cluster, host) (up{job=~"reknit-member|reknit-agent"} == 0 or etcd_server_has_leader{job="reknit-member"} == 0)
            and on (cluster) max by (cluster) (etcd_server_has_leader{job="reknit-member"}) == 1
        for: 10m
        labels: { severity: page }
        annotations:
          summary: The member or the agent on {{ $labels.host }} is down or cut off, and the next failure may stop {{ $labels.cluster }}.
          runbook: docs/runbooks/full-partition.md

      # Members that are no targets any more, as after "helm rollback" from five pods to three, raise no other alert.
      - alert: ReknitNoTolerance
        expr: |
          max by (cluster) (reknit_failure_tolerance{job="reknit-member"}) == 0
            and max by (cluster) (reknit_voters{job="reknit-member"}) > count by (cluster) (up{job="reknit-member"})
            and max by (cluster) (reknit_voters{job="reknit-member"}) > 2
        for: 10m
        labels: { severity: page }
        annotations:
          summary: Members of {{ $labels.cluster }} are gone but still count for the quorum, so the next failure stops it. Start or remove them.
          runbook: docs/containers.md

      # The member has healed by then, but the writes of its old history have not.
      - alert: ReknitForkKept
        expr: max by (cluster, host) (reknit_kept_forks{job="reknit-member"}) > 0
        labels: { severity: page }
        annotations:
          summary: The member on {{ $labels.host }} has set aside data that may hold acknowledged writes which {{ $labels.cluster }} lacks. Save what you need, and delete them.
          runbook: docs/damaged-data.md

      - alert: ReknitForked
        expr: max by (cluster, host) (reknit_history_forked{job="reknit-member"}) == 1
        for: 10m
        labels: { severity: page }
        annotations:
          summary: The member on {{ $labels.host }} has another history than its peers, refuses clients, and has not been replaced. "reknit status" says why.
          runbook: docs/damaged-data.md

      - alert: ReknitNeedsOperator
        expr: sum by (cluster, host) (reknit_open_incidents{job="reknit-agent", phase=~"escalated|awaiting-approval"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: The agent on {{ $labels.host }} cannot continue a repair by itself. "reknit incidents" shows it.
          runbook: docs/runbooks/README.md

      - alert: ReknitStoreFull
        expr: |
          count by (cluster, host) (
            reknit_store_alarm{job="reknit-member", alarm="nospace"} == 1
            or etcd_mvcc_db_total_size_in_use_in_bytes{job="reknit-member"} / (etcd_server_quota_backend_bytes{job="reknit-member"} > 0) > 0.9
            or reknit_size_in_use_bytes{job="reknit-member", keyspace!="_system"} / ignoring (keyspace) group_left () (etcd_server_quota_backend_bytes{job="reknit-member"} > 0) > 0.9
          )
        for: 5m
        labels: { severity: page }
        annotations:
          summary: The member on {{ $labels.host }} has little or no room, so writes fail or soon will.
          runbook: docs/runbooks/disk-full.md

      # These metrics exist only if reknit.yaml has "backup:".
      - alert: ReknitBackupBroken
        expr: |
          max by (cluster) (reknit_backup_active{job="reknit-agent"}) == 0
            or max by (cluster) (reknit_backup_lag_seconds{job="reknit-agent"}) > 300
            or max by (cluster) (reknit_backup_problem{job="reknit-agent"}) == 1
            or max by (cluster) (reknit_database_backup_problem{job="reknit-agent"}) == 1
        for: 15m
        labels: { severity: page }
        annotations:
          summary: The backup of {{ $labels.cluster }} does not run, is behind or cannot be restored.
          runbook: docs/runbooks/backup.md

      # The next two concern "driver: postgres" and "driver: redis". An orderly stop or a maintenance raises neither.
      - alert: ReknitNoPrimary
        expr: |
          count by (cluster, name) (reknit_database_role{job="reknit-agent"})
            unless count by (cluster, name) (reknit_database_role{job="reknit-agent", role="primary"})
            unless count by (cluster, name) (reknit_condition{job="reknit-agent", kind="component", expected="true"})
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The database {{ $labels.name }} has no primary, so every write fails.
          runbook: docs/runbooks/no-primary.md

      - alert: ReknitCannotFailOver
        expr: |
          max by (cluster, name) (reknit_database_can_fail_over{job="reknit-agent"}) == 0
            and count by (cluster, name) (reknit_database_role{job="reknit-agent", role="primary"})
            unless count by (cluster, name) (reknit_condition{job="reknit-agent", kind="component", expected="true"})
        for: 10m
        labels: { severity: page }
        annotations:
          summary: No replica of {{ $labels.name }} would take over if its primary failed. "reknit why {{ $labels.name }}" says why.
          runbook: docs/runbooks/cannot-fail-over.md

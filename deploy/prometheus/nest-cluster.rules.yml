# Alert rules for the metrics of @nest-cluster/prometheus. Alerts are about the nodes with the same `job` and `namespace`. A cluster may
# span namespaces, and the label may be absent. The rules expect a scrape at least every 60 s.
# Checked and tested by: promtool check rules nest-cluster.rules.yml; promtool test rules nest-cluster.rules.test.yml
# The annotation `runbook` is a path in the repository of nest-cluster.
groups:
  - name: nest-cluster
    rules:
      - alert: ClusterNoQuorum
        # Nodes of earlier versions report no margin.
        expr: cluster_voter_margin < 0 or (cluster_size * 2 <= cluster_expected_size unless cluster_voter_margin)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} sees no quorum'
          description: >-
            This node sees half of the expected nodes or fewer. No node on its side can lead, and writes that need a
            quorum are rejected. Look for nodes that are down or cut off.

      - alert: ClusterNoMargin
        expr: max by (job, namespace) (cluster_voter_margin) == 0 and max by (job, namespace) (max_over_time(cluster_voter_margin[1h])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'no further voter may fail in {{ $labels.job }}'
          description: 'The next failure costs the quorum. Start the missing nodes.'

      - alert: ClusterDecisionsLost
        expr: max by (job, namespace) (cluster_decisions_lost) == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }} may have lost acknowledged writes'
          description: 'GET /cluster/losses has the cause, and the dropped values.'

      - record: job_namespace:cluster_leader:max
        # Is 1 if a node of the namespace leads, or if its nodes follow the leader of another namespace, which has the same token.
        expr: >-
          max by (job, namespace) (
            cluster_leader
            or (
              count_values by (job, namespace) ("token", cluster_leader_token > 0)
              and on (job, token) count_values by (job) ("token", cluster_leader_token and cluster_leader == 1)
            ) > bool 0
          )

      - alert: ClusterNoLeader
        # Nodes are scraped at different moments, so the scrapes of a deploy can miss each leader. The other nodes still know it. New
        # tokens excuse that for five minutes, because each new leader may also be blocked.
        expr: >-
          job_namespace:cluster_leader:max == 0
          unless on (job, namespace) (
            cluster_leader_token > 0 and on (job, namespace) (
              max_over_time(job_namespace:cluster_leader:max[150s]) > 0
              or on (job, namespace) (
                (cluster_leader_token unless cluster_leader_token == cluster_leader_token offset 150s)
                unless on (job, namespace) (
                  max_over_time(job_namespace:cluster_leader:max[5m]) == 0 and job_namespace:cluster_leader:max offset 5m
                )
              )
            )
          )
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'no node leads in {{ $labels.job }}'
          description: 'Leader-only work does not run. Look for a lost quorum, or for a leader whose application is blocked.'

      - alert: ClusterLeadersDisagree
        # Prometheus keeps the last values of a removed target for 2.1 intervals, so only a node counts that has held its view for
        # longer. A longer `for` would not do: in a long deploy, one former leader follows the other.
        expr: >-
          sum by (job, namespace) (cluster_leader == cluster_leader offset 150s) > 1
          or (
            min by (job, namespace) (cluster_leader_token == cluster_leader_token offset 150s)
            < max by (job, namespace) (cluster_leader_token offset 150s)
            and max by (job, namespace) (cluster_leader_token) != min by (job, namespace) (cluster_leader_token)
          )
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'nodes of {{ $labels.job }} disagree on who leads'
          description: >-
            Some nodes know a different term, or none. Fencing tokens still protect the work. Look for a partition on
            the management page.

      - alert: ClusterFlapping
        # Nodes that leave do not count, and those that fail together count once. The restarts of one target show a loop that no
        # other node outlives. Nodes before 0.6 have only the start time among the default metrics of prom-client.
        expr: >-
          max by (job, namespace) (
            changes(cluster_node_failures_total[30m]) - resets(cluster_node_failures_total[30m]) > 3
            or changes(cluster_start_timestamp_seconds[10m]) > 3
            or (changes(process_start_time_seconds[10m]) > 3 and on (job, namespace, instance) count_over_time(cluster_size[10m]))
          )
        labels:
          severity: warning
        annotations:
          summary: 'nodes of {{ $labels.job }} leave and return often'
          description: 'Nodes have failed or restarted {{ $value }} times. Look for crashes, bad links, and shutdown hooks that are off.'

      - alert: ClusterPartitioned
        expr: max by (job, namespace) (increase(cluster_store_partitions_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} had a partition'
          description: >-
            A partition has ended. With manual recovery, it waits for a choice on the management page.

      - alert: ClusterStoreConflicts
        expr: sum by (job, namespace) (increase(cluster_store_conflicts_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'concurrent writes in {{ $labels.job }}'
          description: 'The conflict resolver was called for values that were written at the same time, or during a partition.'

      - alert: ClusterStoreNearlyFull
        expr: max by (job, namespace) (cluster_store_bytes / cluster_store_budget_bytes) > 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'the store of {{ $labels.job }} is nearly full'
          description: 'New writes are refused when it reaches its budget. Delete entries, or give the nodes more memory.'

      - alert: ClusterDiskFailed
        expr: cluster_disk_failed == 1 or increase(cluster_disk_failures_total[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: 'the disk of {{ $labels.instance }} is full or has failed'
          description: 'The node refuses writes until its disk works and has room. Its log has the cause.'

      - alert: ClusterStoreNotReady
        expr: cluster_store_ready == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not have the store'
          description: 'It has not copied the store from another node for two minutes. Look at its log and its links.'

      - alert: ClusterLocksLost
        expr: sum by (job, namespace, instance) (increase(cluster_locks_lost_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} lost a lock'
          description: >-
            Work under the lock was aborted, and may run on another node now. Look for a lost quorum, a blocked
            application, or a time to live that is too short.

      - alert: ClusterMainThreadLag
        expr: max_over_time(cluster_main_thread_lag_seconds[5m]) > 1
        labels:
          severity: warning
        annotations:
          summary: 'the application on {{ $labels.instance }} was blocked'
          description: >-
            The main thread made no progress for {{ $value | humanizeDuration }}. Other nodes report the node as
            degraded. A leader that stays blocked loses its lease.

      - alert: ClusterFramesRejected
        expr: sum by (job, namespace, instance, reason) (increase(cluster_frames_rejected_total[5m])) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} rejects peers or data: {{ $labels.reason }}'
          description: 'The peer has another secret, cluster name or version, or is not a node. The log contains its address.'

      - alert: ClusterDiscoveryFails
        expr: sum by (job, namespace, instance, strategy) (increase(cluster_discovery_errors_total[10m])) > 3
        labels:
          severity: warning
        annotations:
          summary: 'discovery by {{ $labels.strategy }} fails on {{ $labels.instance }}'
          description: 'Linked members stay connected. New members may not be found. The log contains the error.'

      - alert: ClusterJobFailing
        # A handler, whose name ends with /*, keeps its failed schedules, so only those count that are new or will run again. Nodes
        # before 0.6 cannot tell them apart, so there a run must have failed in about the last hour.
        expr: >-
          max by (job, namespace, name) (cluster_cron_failing{name!~".*/[*]"}) > 0
          or max by (job, namespace, name) (cluster_cron_still_failing_schedules) > 0
          or (max by (job, namespace, name) (cluster_cron_failing) > 0 and max by (job, namespace, name) (cluster_cron_given_up) > 0)
          or max by (job, namespace, name) (cluster_cron_failing) > max by (job, namespace, name) (max_over_time(cluster_cron_failing[5m] offset 10m))
          or (
            max by (job, namespace, name) (cluster_cron_failing unless cluster_cron_still_failing_schedules) > 0
            and sum by (job, namespace, name) (increase(cluster_cron_runs_total{result="failed"}[70m])) > 0
          )
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'the job {{ $labels.name }} keeps failing'
          description: 'The dashboard and GET /cluster/crons have the errors of its last runs.'

      - alert: ClusterJobDelayed
        expr: max by (job, namespace, name) (cluster_cron_waiting_seconds) > 300 unless max by (job, namespace, name) (cluster_cron_blocked) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'the job {{ $labels.name }} waits behind other runs'
          description: 'A run hangs, or the handler has too few places. Set timeoutMs, or raise concurrency.'

      - alert: ClusterJobBlocked
        expr: max by (job, namespace, name) (cluster_cron_blocked) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'the job {{ $labels.name }} cannot run'
          description: 'No node has it, or there is no leader. Cancel it if it was removed.'

      - alert: ClusterTickGivenUp
        expr: max by (job, namespace, name) (max_over_time(cluster_cron_given_up[5m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'a tick of {{ $labels.name }} was given up'
          description: 'Its work is not done, and no attempt follows. Read its error on the dashboard, and run it again.'
          runbook: docs/guides/retries.md

      - alert: ClusterReplicaBroken
        expr: cluster_cron_fails_alone > 0 and ignoring (result) increase(cluster_cron_runs_total{result="failed"}[15m]) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.name }} keeps failing on {{ $labels.instance }}'
          description: 'The runs succeed on other nodes. Read the log of this one, or replace it.'
          runbook: docs/reference/jobs.md#if-one-replica-is-broken

      - alert: ClusterDataLost
        expr: max by (job, namespace, code) (cluster_warning{code=~"CLUSTER_STORE_INCOMPLETE|CLUSTER_DECISIONS_LOST"}) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }} may have lost data: {{ $labels.code }}'
          description: 'The warning in the log says what is missing. Write it again, or restore a backup.'
          runbook: docs/reference/errors.md#warnings-with-a-code

      - alert: ClusterDataInDoubt
        expr: >-
          max by (job, namespace, code) (
            cluster_warning{code=~"CLUSTER_STORE_UNVERIFIED|CLUSTER_DISK_DAMAGED|CLUSTER_DATA_LEFT_BEHIND"}
            or cluster_warning{code=~"CLUSTER_RESOLVER_FAILED|CLUSTER_ENGINE_SPLIT"}
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: 'check the data of {{ $labels.job }}: {{ $labels.code }}'
          description: 'The warning in the log and in GET /cluster has the cause and the remedy.'
          runbook: docs/reference/errors.md#warnings-with-a-code

      - alert: ClusterHistoryIncomplete
        expr: max by (job, namespace, code) (cluster_warning{code="CLUSTER_HISTORY_INCOMPLETE"}) > 0
        # The warning stays for two minutes after a short outage, which loses no row.
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'the history of {{ $labels.job }} may lack runs'
          description: 'This stops no work. The warning in the log has the cause.'
          runbook: docs/reference/errors.md#warnings-with-a-code

      - alert: ClusterEngineFails
        expr: max by (job, namespace, code) (cluster_warning{code="CLUSTER_ENGINE_FAILED"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'nodes of {{ $labels.job }} cannot use their engine'
          description: 'Their writes, locks, messages and jobs stop. Their log has the cause.'
          runbook: docs/runbooks/engine-outage.md

      - alert: ClusterWorkStopped
        expr: >-
          max by (job, namespace, code) (
            cluster_warning{code=~"CLUSTER_MAJORITY_LOST|CLUSTER_DECISIONS_BLOCKED|CLUSTER_PARTITION_WAITS"}
            or cluster_warning{code=~"CLUSTER_CALLS_FAILING|CLUSTER_DATA_PORT_UNREACHABLE|CLUSTER_MESH_RUNS"}
            or cluster_warning{code=~"CLUSTER_STORE_FAILED|CLUSTER_STORE_FULL|CLUSTER_DISK_FAILED|CLUSTER_DISK_REFUSED"}
          ) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'work in {{ $labels.job }} has stopped: {{ $labels.code }}'
          description: 'The warning in the log and in GET /cluster has the cause and the remedy.'
          runbook: docs/reference/errors.md#warnings-with-a-code

      - alert: ClusterWorkWaits
        # Where a job can be named, ClusterJobBlocked or ClusterJobDelayed fires instead.
        expr: >-
          max by (job, namespace, code) (
            cluster_warning{code=~"CLUSTER_FOUNDING_WAITS|CLUSTER_NAME_TAKEN|CLUSTER_OTHER_VERSION|CLUSTER_PEER_UNREACHABLE"}
            or cluster_warning{code=~"CLUSTER_WORK_HELD|CLUSTER_IMPORT_UNFINISHED|CLUSTER_LIMIT_REACHED"}
            or cluster_warning{code=~"CLUSTER_STORE_LAGS|CLUSTER_CLOCKS_DIFFER|CLUSTER_JOB_NAME_SHARED|CLUSTER_JOB_TIMES_DIFFER"}
            or (cluster_warning{code="CLUSTER_JOB_BLOCKED"} unless on (job, namespace) cluster_cron_blocked > 0)
            or (cluster_warning{code="CLUSTER_JOB_DELAYED"} unless on (job, namespace) cluster_cron_waiting_seconds > 300)
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'some work in {{ $labels.job }} may wait: {{ $labels.code }}'
          description: 'The warning in the log and in GET /cluster has the cause and the remedy.'
          runbook: docs/reference/errors.md#warnings-with-a-code

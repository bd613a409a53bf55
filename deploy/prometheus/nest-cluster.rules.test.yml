# promtool test rules nest-cluster.rules.test.yml
rule_files:
  - nest-cluster.rules.yml

evaluation_interval: 15s

tests:
  - name: a healthy cluster causes no alert, also during a restart
    interval: 15s
    input_series:
      - series: 'cluster_size{job="app", instance="a"}'
        values: '3x20 2x4 3x40'
      - series: 'cluster_size{job="app", instance="b"}'
        values: '3x20 2x4 3x40'
      - series: 'cluster_expected_size{job="app", instance="a"}'
        values: '3x66'
      - series: 'cluster_expected_size{job="app", instance="b"}'
        values: '3x66'
      - series: 'cluster_leader{job="app", instance="a"}'
        values: '1x66'
      - series: 'cluster_leader{job="app", instance="b"}'
        values: '0x66'
      - series: 'cluster_leader_token{job="app", instance="a"}'
        values: '7x66'
      - series: 'cluster_leader_token{job="app", instance="b"}'
        values: '7x66'
      - series: 'cluster_store_ready{job="app", instance="a"}'
        values: '1x66'
      - series: 'cluster_main_thread_lag_seconds{job="app", instance="a"}'
        values: '0.01x66'
      - series: 'cluster_frames_rejected_total{job="app", instance="a", reason="unknownKey"}'
        values: '0x66'
      - series: 'cluster_store_partitions_total{job="app", instance="a"}'
        values: '0x66'
      - series: 'cluster_store_conflicts_total{job="app", instance="a"}'
        values: '0x66'
      - series: 'cluster_locks_lost_total{job="app", instance="a"}'
        values: '0x66'
      - series: 'cluster_discovery_errors_total{job="app", instance="a", strategy="gossip"}'
        values: '0x20 1x46'
    alert_rule_test:
      - { eval_time: 8m, alertname: ClusterNoQuorum, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterNoLeader, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterLeadersDisagree, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterFlapping, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterPartitioned, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterStoreConflicts, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterStoreNotReady, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterLocksLost, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterMainThreadLag, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterFramesRejected, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterDiscoveryFails, exp_alerts: [] }

  - name: one node of three without the others has no quorum, after 30 s
    interval: 15s
    input_series:
      - series: 'cluster_size{job="app", instance="a"}'
        values: '3x4 1x20'
      - series: 'cluster_expected_size{job="app", instance="a"}'
        values: '3x24'
    alert_rule_test:
      - { eval_time: 1m15s, alertname: ClusterNoQuorum, exp_alerts: [] }
      - eval_time: 2m
        alertname: ClusterNoQuorum
        exp_alerts:
          - exp_labels: { severity: critical, job: app, instance: a }
            exp_annotations:
              summary: a sees no quorum
              description: >-
                This node sees half of the expected nodes or fewer. No node on its side can lead, and writes that
                need a quorum are rejected. Look for nodes that are down or cut off.

  - name: no node leads
    interval: 15s
    input_series:
      - series: 'cluster_leader{job="app", instance="a"}'
        values: '1x4 0x20'
      - series: 'cluster_leader{job="app", instance="b"}'
        values: '0x24'
    alert_rule_test:
      - { eval_time: 1m15s, alertname: ClusterNoLeader, exp_alerts: [] }
      - eval_time: 2m
        alertname: ClusterNoLeader
        exp_alerts: &leaderless
          - exp_labels: { severity: critical, job: app }
            exp_annotations:
              summary: no node leads in app
              description: >-
                Leader-only work does not run. Look for a lost quorum, or for a leader whose application is blocked.

  - name: the nodes know no leader, which alerts after 30 s
    interval: 15s
    input_series:
      - { series: 'cluster_leader{job="app", instance="a"}', values: '1x4 0x20' }
      - { series: 'cluster_leader_token{job="app", instance="a"}', values: '7x4 0x20' }
    alert_rule_test:
      - { eval_time: 1m45s, alertname: ClusterNoLeader, exp_alerts: *leaderless }

  - name: a node knows a leader that no scrape shows, which alerts 150 s later
    interval: 15s
    input_series:
      - { series: 'cluster_leader{job="app", instance="a"}', values: '1x4 stale' }
      - { series: 'cluster_leader{job="app", instance="b"}', values: '0x24' }
      - { series: 'cluster_leader_token{job="app", instance="b"}', values: '7x24' }
    alert_rule_test:
      - { eval_time: 3m45s, alertname: ClusterNoLeader, exp_alerts: [] }
      - { eval_time: 4m15s, alertname: ClusterNoLeader, exp_alerts: *leaderless }

  - name: each new leader is blocked before its first scrape
    interval: 1m
    input_series:
      - { series: 'cluster_leader{job="app", instance="a"}', values: '1 stale' }
      - { series: 'cluster_leader{job="app", instance="b"}', values: '0x10' }
      - { series: 'cluster_leader_token{job="app", instance="b"}', values: '7+1x10' }
    alert_rule_test:
      - { eval_time: 4m, alertname: ClusterNoLeader, exp_alerts: [] }
      - { eval_time: 7m, alertname: ClusterNoLeader, exp_alerts: *leaderless }

  - name: the workers follow the leader of another namespace, while the staging cluster has none
    interval: 15s
    input_series:
      - { series: 'cluster_leader{job="app", namespace="api", instance="a"}', values: '1x30' }
      - { series: 'cluster_leader_token{job="app", namespace="api", instance="a"}', values: '7x30' }
      - { series: 'cluster_leader{job="app", namespace="workers", instance="b"}', values: '0x30' }
      - { series: 'cluster_leader_token{job="app", namespace="workers", instance="b"}', values: '7x30' }
      - { series: 'cluster_leader{job="app", namespace="staging", instance="c"}', values: '0x30' }
      - { series: 'cluster_leader_token{job="app", namespace="staging", instance="c"}', values: '5x30' }
    promql_expr_test:
      - expr: count by (namespace) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{namespace="staging"}', value: 1 }]

  - name: the first scrape of the leader comes 45 s after that of another node
    interval: 15s
    input_series:
      - { series: 'cluster_leader{job="app", instance="a"}', values: '_ _ _ 1' }
      - { series: 'cluster_leader{job="app", instance="b"}', values: '0' }
      - { series: 'cluster_leader_token{job="app", instance="b"}', values: '7' }
    alert_rule_test:
      - { eval_time: 30s, alertname: ClusterNoLeader, exp_alerts: [] }

  - name: two nodes that disagree on the leader
    interval: 15s
    input_series:
      - series: 'cluster_leader_token{job="app", instance="a"}'
        values: '7x4 8x20'
      - series: 'cluster_leader_token{job="app", instance="b"}'
        values: '7x24'
    alert_rule_test:
      - { eval_time: 4m, alertname: ClusterLeadersDisagree, exp_alerts: [] }
      - eval_time: 4m15s
        alertname: ClusterLeadersDisagree
        exp_alerts: &disagree
          - exp_labels: { severity: critical, job: app }
            exp_annotations:
              summary: nodes of app disagree on who leads
              description: >-
                Some nodes know a different term, or none. Fencing tokens still protect the work. Look for a
                partition on the management page.

  - name: two nodes that both lead
    interval: 15s
    input_series:
      - series: 'cluster_leader{job="app", instance="a"}'
        values: '1x24'
      - series: 'cluster_leader{job="app", instance="b"}'
        values: '1x24'
    alert_rule_test:
      - { eval_time: 3m, alertname: ClusterLeadersDisagree, exp_alerts: *disagree }

  - name: a node stays behind while the others keep changing their leader
    interval: 15s
    input_series:
      - series: 'cluster_leader_token{job="app", instance="a"}'
        values: '8+1x24'
      - series: 'cluster_leader_token{job="app", instance="b"}'
        values: '7x24'
    alert_rule_test:
      - { eval_time: 3m, alertname: ClusterLeadersDisagree, exp_alerts: *disagree }

  - name: a removed leader stays visible for two more scrapes, a minute apart
    interval: 1m
    input_series:
      - { series: 'cluster_leader{job="app", instance="a"}', values: '1x4 _ _ stale' }
      - { series: 'cluster_leader_token{job="app", instance="a"}', values: '7x4 _ _ stale' }
      - { series: 'cluster_leader{job="app", instance="b"}', values: '0x4 1x5' }
      - { series: 'cluster_leader_token{job="app", instance="b"}', values: '7x4 8x5' }
    alert_rule_test:
      - { eval_time: 6m45s, alertname: ClusterLeadersDisagree, exp_alerts: [] }

  - name: a node before 0.6 that restarts often
    interval: 30s
    input_series:
      - series: 'cluster_size{job="app", instance="a"}'
        values: '3 2 3 2 3 2 3 2 3 2 3x10'
      - series: 'process_start_time_seconds{job="app", instance="a"}'
        values: '0 0 60 60 120 120 180 180 240 240 300x10'
      - series: 'process_start_time_seconds{job="no cluster", instance="b"}'
        values: '0+30x20'
    alert_rule_test:
      - { eval_time: 2m, alertname: ClusterFlapping, exp_alerts: [] }
      - eval_time: 6m
        alertname: ClusterFlapping
        exp_alerts:
          - exp_labels: { severity: warning, job: app }
            exp_annotations:
              summary: nodes of app leave and return often
              description: >-
                Nodes have failed or restarted 5 times. Look for crashes, bad links, and shutdown hooks that are off.

  - name: a partition, and the conflicts after it
    interval: 15s
    input_series:
      - series: 'cluster_store_partitions_total{job="app", instance="a"}'
        values: '0x8 1x80'
      - series: 'cluster_store_conflicts_total{job="app", instance="a"}'
        values: '0x8 3x80'
    alert_rule_test:
      - { eval_time: 1m, alertname: ClusterPartitioned, exp_alerts: [] }
      - eval_time: 3m
        alertname: ClusterPartitioned
        exp_alerts:
          - exp_labels: { severity: warning, job: app }
            exp_annotations:
              summary: app had a partition
              description: >-
                A partition has ended. With manual recovery, it waits for a choice on the management page.
      - eval_time: 3m
        alertname: ClusterStoreConflicts
        exp_alerts:
          - exp_labels: { severity: warning, job: app }
            exp_annotations:
              summary: concurrent writes in app
              description: >-
                The conflict resolver was called for values that were written at the same time, or during a partition.
      # It calms down by itself.
      - { eval_time: 15m, alertname: ClusterPartitioned, exp_alerts: [] }
      - { eval_time: 15m, alertname: ClusterStoreConflicts, exp_alerts: [] }

  - name: a node that does not get the store
    interval: 15s
    input_series:
      - series: 'cluster_store_ready{job="app", instance="a"}'
        values: '0x20'
    alert_rule_test:
      - { eval_time: 1m, alertname: ClusterStoreNotReady, exp_alerts: [] }
      - eval_time: 3m
        alertname: ClusterStoreNotReady
        exp_alerts:
          - exp_labels: { severity: warning, job: app, instance: a }
            exp_annotations:
              summary: a does not have the store
              description: >-
                It has not copied the store from another node for two minutes. Look at its log and its links.

  - name: a store that fills up
    interval: 1m
    input_series:
      - series: 'cluster_store_bytes{job="app", instance="a"}'
        values: '75x3 85x5'
      - series: 'cluster_store_budget_bytes{job="app", instance="a"}'
        values: '100x9'
    alert_rule_test:
      - { eval_time: 3m, alertname: ClusterStoreNearlyFull, exp_alerts: [] }
      - eval_time: 7m
        alertname: ClusterStoreNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, job: app }
            exp_annotations:
              summary: the store of app is nearly full
              description: New writes are refused when it reaches its budget. Delete entries, or give the nodes more memory.

  - name: a lost lock
    interval: 15s
    input_series:
      - series: 'cluster_locks_lost_total{job="app", instance="a"}'
        values: '0x4 1x60'
    alert_rule_test:
      - eval_time: 2m
        alertname: ClusterLocksLost
        exp_alerts:
          - exp_labels: { severity: warning, job: app, instance: a }
            exp_annotations:
              summary: a lost a lock
              description: >-
                Work under the lock was aborted, and may run on another node now. Look for a lost quorum, a blocked
                application, or a time to live that is too short.
      - { eval_time: 15m, alertname: ClusterLocksLost, exp_alerts: [] }

  - name: an application that was blocked
    interval: 15s
    input_series:
      - series: 'cluster_main_thread_lag_seconds{job="app", instance="a"}'
        values: '0.01x4 9.5 0.01x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: ClusterMainThreadLag
        exp_alerts:
          - exp_labels: { severity: warning, job: app, instance: a }
            exp_annotations:
              summary: the application on a was blocked
              description: >-
                The main thread made no progress for 9.5s. Other nodes report the node as degraded. A leader that
                stays blocked loses its lease.
      - { eval_time: 8m, alertname: ClusterMainThreadLag, exp_alerts: [] }

  - name: a peer with another secret
    interval: 15s
    input_series:
      - series: 'cluster_frames_rejected_total{job="app", instance="a", reason="unknownKey"}'
        values: '0x4 2x40'
      - series: 'cluster_frames_rejected_total{job="app", instance="a", reason="tls"}'
        values: '0x44'
    alert_rule_test:
      - eval_time: 3m
        alertname: ClusterFramesRejected
        exp_alerts:
          - exp_labels: { severity: warning, job: app, instance: a, reason: unknownKey }
            exp_annotations:
              summary: 'a rejects peers or data: unknownKey'
              description: >-
                The peer has another secret, cluster name or version, or is not a node. The log contains its address.

  - name: discovery fails repeatedly
    interval: 15s
    input_series:
      - series: 'cluster_discovery_errors_total{job="app", instance="a", strategy="dns"}'
        values: '0+1x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: ClusterDiscoveryFails
        exp_alerts:
          - exp_labels: { severity: warning, job: app, instance: a, strategy: dns }
            exp_annotations:
              summary: discovery by dns fails on a
              description: >-
                Linked members stay connected. New members may not be found. The log contains the error.

  - name: a cluster that shrinks within sizeMin has a quorum and no margin, and a loss alerts at once
    interval: 1m
    input_series:
      - series: 'cluster_size{job="app", instance="a"}'
        values: '3x2 1x20'
      - series: 'cluster_expected_size{job="app", instance="a"}'
        values: '3x23'
      - series: 'cluster_voter_margin{job="app", instance="a"}'
        values: '1x2 0x20'
      - series: 'cluster_decisions_lost{job="app", instance="a"}'
        values: '0x14 1x8'
    alert_rule_test:
      - { eval_time: 8m, alertname: ClusterNoQuorum, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterNoMargin, exp_alerts: [] }
      - { eval_time: 8m, alertname: ClusterDecisionsLost, exp_alerts: [] }
      - eval_time: 15m
        alertname: ClusterNoMargin
        exp_alerts:
          - exp_labels: { job: app, severity: warning }
            exp_annotations:
              summary: 'no further voter may fail in app'
              description: 'The next failure costs the quorum. Start the missing nodes.'
      - eval_time: 15m
        alertname: ClusterDecisionsLost
        exp_alerts:
          - exp_labels: { job: app, severity: critical }
            exp_annotations:
              summary: 'app may have lost acknowledged writes'
              description: 'GET /cluster/losses has the cause, and the dropped values.'

  - name: a job that keeps failing alerts once for all nodes
    interval: 1m
    input_series:
      - { series: 'cluster_cron_failing{job="app", instance="a", name="mail"}', values: '0x2 1x8' }
      - { series: 'cluster_cron_failing{job="app", instance="b", name="mail"}', values: '0x2 1x8' }
    alert_rule_test:
      - { eval_time: 4m, alertname: ClusterJobFailing, exp_alerts: [] }
      - eval_time: 6m
        alertname: ClusterJobFailing
        exp_alerts:
          - exp_labels: { job: app, name: mail, severity: warning }
            exp_annotations:
              summary: 'the job mail keeps failing'
              description: 'The dashboard and GET /cluster/crons have the errors of its last runs.'

  - name: a job that waits behind a run alerts, unless it is blocked
    interval: 1m
    input_series:
      - { series: 'cluster_cron_waiting_seconds{job="app", instance="a", name="mail"}', values: '0+60x10' }
      - { series: 'cluster_cron_waiting_seconds{job="app", instance="a", name="gone"}', values: '0+60x10' }
      - { series: 'cluster_cron_blocked{job="app", instance="a", name="gone"}', values: '1x10' }
    alert_rule_test:
      - { eval_time: 7m, alertname: ClusterJobDelayed, exp_alerts: [] }
      - eval_time: 9m
        alertname: ClusterJobDelayed
        exp_alerts:
          - exp_labels: { job: app, name: mail, severity: warning }
            exp_annotations:
              summary: 'the job mail waits behind other runs'
              description: 'A run hangs, or the handler has too few places. Set timeoutMs, or raise concurrency.'

  - name: a job that cannot run alerts once for all nodes
    interval: 1m
    input_series:
      - { series: 'cluster_cron_blocked{job="app", instance="a", name="mail"}', values: '0x2 1x8' }
      - { series: 'cluster_cron_blocked{job="app", instance="b", name="mail"}', values: '0x2 1x8' }
    alert_rule_test:
      - { eval_time: 4m, alertname: ClusterJobBlocked, exp_alerts: [] }
      - eval_time: 6m
        alertname: ClusterJobBlocked
        exp_alerts:
          - exp_labels: { job: app, name: mail, severity: warning }
            exp_annotations:
              summary: 'the job mail cannot run'
              description: 'No node has it, or there is no leader. Cancel it if it was removed.'

  - name: a disk fails
    interval: 1m
    input_series:
      - series: 'cluster_disk_failed{job="app", instance="a"}'
        values: '0x3 1x5'
    alert_rule_test:
      - { eval_time: 3m, alertname: ClusterDiskFailed, exp_alerts: [] }
      - eval_time: 5m
        alertname: ClusterDiskFailed
        exp_alerts:
          - exp_labels: { severity: critical, job: app, instance: a }
            exp_annotations:
              summary: the disk of a is full or has failed
              description: The node refuses writes until its disk works and has room. Its log has the cause.

  - name: a node cannot reach a peer
    interval: 1m
    input_series:
      - series: 'cluster_warning{job="app", instance="a", code="CLUSTER_PEER_UNREACHABLE"}'
        values: '1x6 stale'
    alert_rule_test:
      - { eval_time: 4m, alertname: ClusterWorkWaits, exp_alerts: [] }
      - eval_time: 6m
        alertname: ClusterWorkWaits
        exp_alerts:
          - exp_labels: { severity: warning, job: app, code: CLUSTER_PEER_UNREACHABLE }
            exp_annotations:
              summary: 'some work in app may wait: CLUSTER_PEER_UNREACHABLE'
              description: 'The warning in the log and in GET /cluster has the cause and the remedy.'
              runbook: docs/reference/errors.md#warnings-with-a-code
      - { eval_time: 8m, alertname: ClusterWorkWaits, exp_alerts: [] }

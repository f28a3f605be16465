# promtool test rules deploy/observe/alerts.test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  - name: a healthy cluster fires no alert
    interval: 15s
    input_series:
      - {series: 'up{job="quorumgate",instance="a"}', values: 1x80}
      - {series: 'gw_raft_leader{instance="a"}', values: 2x80}
      - {series: 'gw_members{instance="a",role="voter",state="leader"}', values: 1x80}
      - {series: 'gw_members{instance="a",role="voter",state="follower"}', values: 2x80}
      - {series: 'gw_members{instance="a",role="voter",state="unreachable"}', values: 0x80}
      - {series: 'gw_region_state{instance="a",region="eu",state="active"}', values: 1x80}
      - {series: 'gw_http_requests_total{instance="a",route="hello",code="200"}', values: 0+100x80}
      - {series: 'gw_http_requests_total{instance="a",route="hello",code="502"}', values: 0+1x80}
      - {series: 'gw_desired_nodes{instance="a",region="eu"}', values: 1x80}
      - {series: 'gw_ready{instance="a"}', values: 1x80}
      - {series: 'gw_tls_certificate_expiry_timestamp_seconds{instance="a",certificate="own"}', values: 7776000x80}
      - {series: 'gw_config_visible_revision{instance="a"}', values: 11+100x80}
      - {series: 'gw_config_revision{instance="a"}', values: 10+100x80}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 20m, exp_samples: []}
  - name: there is no leader for 30 seconds
    interval: 15s
    input_series:
      - {series: 'gw_raft_leader{instance="a"}', values: 2x4 0x20}
    alert_rule_test:
      - {eval_time: 1m15s, alertname: NoLeader, exp_alerts: []}
      - eval_time: 2m
        alertname: NoLeader
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "the cluster has no leader: changes are rejected, but traffic is served", runbook: docs/runbooks/no-leader.md}
  - name: one of three voters is lost, which leaves no spare voter
    interval: 15s
    input_series:
      - {series: 'gw_members{instance="a",role="voter",state="leader"}', values: 1x20}
      - {series: 'gw_members{instance="a",role="voter",state="follower"}', values: 1x20}
      - {series: 'gw_members{instance="a",role="voter",state="unreachable"}', values: 1x20}
    alert_rule_test:
      - eval_time: 2m
        alertname: NoSpareVoter
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "losing one more voter would lose the quorum", runbook: docs/runbooks/lost-majority.md}
  - name: a region is not active, and a breaker is open
    interval: 15s
    input_series:
      - {series: 'gw_region_state{instance="a",region="us",state="active"}', values: 0x20}
      - {series: 'gw_breaker_state{instance="a",service="hello",region="eu",state="open"}', values: 1x20}
    alert_rule_test:
      - eval_time: 2m
        alertname: RegionAway
        exp_alerts:
          - exp_labels: {severity: critical, region: us}
            exp_annotations: {summary: "us is not active: some or all of its traffic goes elsewhere", runbook: docs/runbooks/region-lost.md}
      - eval_time: 2m
        alertname: BreakerOpen
        exp_alerts:
          - exp_labels: {severity: warning, service: hello, region: eu}
            exp_annotations: {summary: "the breaker of hello is open in eu: gwctl explain breaker hello", runbook: docs/guides/health-checks.md}
  - name: a tenth of the requests fail
    interval: 15s
    input_series:
      - {series: 'gw_http_requests_total{instance="a",route="hello",code="200"}', values: 0+90x60}
      - {series: 'gw_http_requests_total{instance="a",route="hello",code="502"}', values: 0+10x60}
    alert_rule_test:
      - eval_time: 10m
        alertname: RequestsFail
        exp_alerts:
          - exp_labels: {severity: critical, route: hello}
            exp_annotations: {summary: "10% of requests to hello fail: gwctl doctor", runbook: docs/runbooks/README.md}
  - name: a certificate has ten days left
    interval: 15s
    input_series:
      - {series: 'gw_tls_certificate_expiry_timestamp_seconds{instance="a",certificate="own"}', values: 864600x60}
    alert_rule_test:
      - eval_time: 10m
        alertname: CertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, certificate: own}
            exp_annotations: {summary: "own expires in 10d 0h 0m 0s", runbook: docs/runbooks/expired-certificate.md}
  - name: a node is unreachable for a minute
    interval: 15s
    input_series:
      - {series: 'up{job="quorumgate",instance="a"}', values: 1x3 0x20}
      - {series: 'up{job="other",instance="b"}', values: 0x24}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: NodeUnreachable, exp_alerts: []}
      - eval_time: 2m
        alertname: NodeUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: quorumgate}
            exp_annotations: {summary: "a is unreachable", runbook: docs/runbooks/region-lost.md}
  - name: a member stays far behind
    interval: 15s
    input_series:
      - {series: 'gw_raft_peer_lag_entries{instance="a",peer="b"}', values: 10000x3 10001x20}
    alert_rule_test:
      - {eval_time: 2m45s, alertname: MemberBehind, exp_alerts: []}
      - eval_time: 3m
        alertname: MemberBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, peer: b}
            exp_annotations: {summary: "b is 10001 log entries behind", runbook: docs/runbooks/no-leader.md}
  - name: a member halts
    interval: 15s
    input_series:
      - {series: 'gw_member_halted{instance="a"}', values: 0x3 1x4}
    alert_rule_test:
      - {eval_time: 45s, alertname: MemberHalted, exp_alerts: []}
      - eval_time: 1m
        alertname: MemberHalted
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a cannot write its Raft log; it serves its last configuration", runbook: docs/runbooks/disk-full.md}
  - name: a disk stays low
    interval: 15s
    input_series:
      - {series: 'gw_disk_low{instance="a"}', values: 0x3 1x8}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: DiskLow, exp_alerts: []}
      - eval_time: 2m
        alertname: DiskLow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a is low on disk space and avoids leadership", runbook: docs/runbooks/disk-full.md}
  - name: a node is quarantined
    interval: 15s
    input_series:
      - {series: 'gw_member_quarantined{instance="a"}', values: 0x3 1x4}
    alert_rule_test:
      - {eval_time: 45s, alertname: StatesDiffer, exp_alerts: []}
      - eval_time: 1m
        alertname: StatesDiffer
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a has a state that differs from the majority's", runbook: docs/runbooks/restore.md}
  - name: no state has a majority
    interval: 15s
    input_series:
      - {series: 'gw_member_quarantined{instance="a"}', values: 0x8}
      - {series: 'gw_state_split{instance="a"}', values: 0x3 1x4}
    alert_rule_test:
      - {eval_time: 45s, alertname: StatesDiffer, exp_alerts: []}
      - eval_time: 1m
        alertname: StatesDiffer
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a has a state that differs from the majority's", runbook: docs/runbooks/restore.md}
  - name: requests are shed for a minute
    interval: 15s
    input_series:
      - {series: 'gw_requests_shed_total{instance="a",importance="low"}', values: 0x3 5+5x20}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: RequestsShed, exp_alerts: []}
      - eval_time: 2m
        alertname: RequestsShed
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a is overloaded and is shedding requests", runbook: docs/runbooks/scale-out.md}
  - name: the load requires more nodes than are ready
    interval: 15s
    input_series:
      - {series: 'gw_desired_nodes{instance="a",region="eu"}', values: 1x3 2x60}
      - {series: 'gw_ready{instance="a"}', values: 1x64}
    alert_rule_test:
      - {eval_time: 10m45s, alertname: MoreNodesWanted, exp_alerts: []}
      - eval_time: 11m
        alertname: MoreNodesWanted
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "the load requires 2 nodes", runbook: docs/runbooks/scale-out.md}
  - name: a node's own certificate has five days left
    interval: 15s
    input_series:
      - {series: 'gw_node_certificate_expiry_timestamp_seconds{instance="a"}', values: 432300x30}
    alert_rule_test:
      - {eval_time: 4m45s, alertname: NodeCertificateEnds, exp_alerts: []}
      - eval_time: 5m
        alertname: NodeCertificateEnds
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "the node certificate of a expires in 5d 0h 0m 0s; its peers will then reject it", runbook: docs/runbooks/expired-certificate.md}
  - name: a revision is known and not served
    interval: 15s
    input_series:
      - {series: 'gw_config_visible_revision{instance="a"}', values: 7x3 8x20}
      - {series: 'gw_config_revision{instance="a"}', values: 7x24}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: RevisionNotServed, exp_alerts: []}
      - eval_time: 3m
        alertname: RevisionNotServed
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a does not serve the latest configuration revision; see its log", runbook: docs/runbooks/README.md}
  - name: lines of the access log are lost
    interval: 15s
    input_series:
      - {series: 'gw_access_log_lost_lines_total{instance="a"}', values: 0x3 8x4}
    alert_rule_test:
      - {eval_time: 45s, alertname: AccessLogLost, exp_alerts: []}
      - eval_time: 1m
        alertname: AccessLogLost
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a lost 8 access log lines", runbook: docs/operations/access-log.md}
  - name: spans are lost
    interval: 15s
    input_series:
      - {series: 'gw_telemetry_dropped_total{instance="a",sink="traces"}', values: 0x3 8x4}
      - {series: 'gw_telemetry_dropped_total{instance="a",sink="access_log"}', values: 0+1x8}
    alert_rule_test:
      - {eval_time: 45s, alertname: SpansLost, exp_alerts: []}
      - eval_time: 1m
        alertname: SpansLost
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, sink: traces}
            exp_annotations: {summary: "a lost 8 trace spans", runbook: docs/operations/traces.md}
  - name: a backup fails
    interval: 15s
    input_series:
      - {series: 'gw_backups_total{instance="a",result="failed"}', values: 0x3 1x4}
      - {series: 'gw_backups_total{instance="a",result="ok"}', values: 0+1x8}
    alert_rule_test:
      - {eval_time: 45s, alertname: BackupFailed, exp_alerts: []}
      - eval_time: 1m
        alertname: BackupFailed
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, result: failed}
            exp_annotations: {summary: "a failed to write a backup", runbook: docs/operations/backup.md}
  - name: each finding of two nodes fires one alert, which ends with it
    interval: 15s
    input_series:
      - {series: 'gw_finding{instance="a",condition="service_unavailable",object="service/shop",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="service_unavailable",object="service/shop",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="service_down_in_region",object="service/shop",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="service_down_in_region",object="service/shop",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="route_breaker_open",object="route/cart@eu",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="route_breaker_open",object="route/cart@eu",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="local_breaker_open",object="service/shop",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="local_breaker_open",object="service/shop",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="certificate_invalid",object="certificate/shop",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="certificate_invalid",object="certificate/shop",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="node_certificate_invalid",object="node/eu-1",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="node_certificate_invalid",object="node/eu-1",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="cluster_ca_expiring",object="cluster",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="cluster_ca_expiring",object="cluster",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="listener_failed",object="listener/web",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="listener_failed",object="listener/web",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="checks_late",object="health-checks",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="checks_late",object="health-checks",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="metric_series_dropped",object="metrics",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="metric_series_dropped",object="metrics",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="jwks_unavailable",object="jwks/id",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="jwks_unavailable",object="jwks/id",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="member_stuck",object="node/eu-2",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="member_stuck",object="node/eu-2",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="member_cloned",object="node/eu-2",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="member_cloned",object="node/eu-2",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="map_full",object="node/eu-1",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="map_full",object="node/eu-1",severity="critical"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="map_nearly_full",object="node/eu-1",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="map_nearly_full",object="node/eu-1",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="a",condition="clock_skew",object="node/eu-2",severity="warning"}', values: 1x28 stale}
      - {series: 'gw_finding{instance="b",condition="clock_skew",object="node/eu-2",severity="warning"}', values: 1x28 stale}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15s, exp_samples: []}
      - {expr: 'ALERTS', eval_time: 8m, exp_samples: []}
    alert_rule_test:
      - eval_time: 6m
        alertname: ServiceUnavailable
        exp_alerts:
          - exp_labels: {severity: critical, object: service/shop}
            exp_annotations: {summary: "service/shop has no healthy endpoint: gwctl doctor", runbook: docs/operations/status.md}
      - eval_time: 6m
        alertname: ServiceDownInRegion
        exp_alerts:
          - exp_labels: {severity: warning, object: service/shop}
            exp_annotations: {summary: "service/shop has no healthy endpoint in a region: gwctl doctor", runbook: docs/operations/status.md}
      - eval_time: 6m
        alertname: RouteBreakerOpen
        exp_alerts:
          - exp_labels: {severity: warning, object: route/cart@eu}
            exp_annotations: {summary: "the breaker of route/cart@eu is open: gwctl doctor", runbook: docs/guides/health-checks.md}
      - eval_time: 6m
        alertname: LocalBreakerOpen
        exp_alerts:
          - exp_labels: {severity: warning, object: service/shop}
            exp_annotations: {summary: "a node has opened its own breaker for service/shop: gwctl doctor", runbook: docs/guides/health-checks.md}
      - eval_time: 6m
        alertname: CertificateInvalid
        exp_alerts:
          - exp_labels: {severity: critical, object: certificate/shop}
            exp_annotations: {summary: "a certificate of certificate/shop has expired, is not valid yet or cannot be loaded", runbook: docs/runbooks/expired-certificate.md}
      - eval_time: 6m
        alertname: NodeCertificateInvalid
        exp_alerts:
          - exp_labels: {severity: critical, object: node/eu-1}
            exp_annotations: {summary: "the certificate of node/eu-1 has expired or is not valid yet", runbook: docs/runbooks/expired-certificate.md}
      - eval_time: 6m
        alertname: ClusterCaExpiring
        exp_alerts:
          - exp_labels: {severity: warning, object: cluster}
            exp_annotations: {summary: "the CA certificate of the cluster expires within 30 days", runbook: docs/operations/cluster-pki.md}
      - eval_time: 6m
        alertname: ListenerFailed
        exp_alerts:
          - exp_labels: {severity: critical, object: listener/web}
            exp_annotations: {summary: "listener/web is not open on some node: gwctl doctor", runbook: docs/operations/status.md}
      - eval_time: 6m
        alertname: HealthChecksLate
        exp_alerts:
          - exp_labels: {severity: warning, object: health-checks}
            exp_annotations: {summary: "health checks run late, so failed endpoints are found late", runbook: docs/operations/status.md}
      - eval_time: 6m
        alertname: MetricSeriesDropped
        exp_alerts:
          - exp_labels: {severity: warning, object: metrics}
            exp_annotations: {summary: "metric series are counted as _other: raise telemetry.metrics.maxSeries", runbook: docs/operations/monitoring.md}
      - eval_time: 6m
        alertname: MemberStuck
        exp_alerts:
          - exp_labels: {severity: critical, object: node/eu-2}
            exp_annotations: {summary: "node/eu-2 does not follow the log: gwctl doctor", runbook: docs/operations/membership.md}
      - eval_time: 6m
        alertname: JwksUnavailable
        exp_alerts:
          - exp_labels: {severity: critical, object: jwks/id}
            exp_annotations: {summary: "jwks/id has no keys, so its tokens are rejected: gwctl doctor", runbook: docs/guides/authentication.md}
      - eval_time: 6m
        alertname: MemberCloned
        exp_alerts:
          - exp_labels: {severity: critical, object: node/eu-2}
            exp_annotations: {summary: "node/eu-2 runs on a cloned or restored data directory: gwctl doctor", runbook: docs/operations/membership.md}
      - eval_time: 6m
        alertname: MapFull
        exp_alerts:
          - exp_labels: {severity: critical, object: node/eu-1}
            exp_annotations: {summary: "the store of node/eu-1 has reached store.mapSize", runbook: docs/operations/disk.md}
      - eval_time: 6m
        alertname: MapNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, object: node/eu-1}
            exp_annotations: {summary: "the store of node/eu-1 is close to store.mapSize", runbook: docs/operations/disk.md}
      - eval_time: 6m
        alertname: ClockSkew
        exp_alerts:
          - exp_labels: {severity: warning, object: node/eu-2}
            exp_annotations: {summary: "the clock of node/eu-2 differs from the others: gwctl doctor", runbook: docs/operations/status.md}
  - name: an unused Service that is down fires no alert
    interval: 15s
    input_series:
      - {series: 'gw_finding{instance="a",condition="unused_service_unavailable",object="service/old",severity="notice"}', values: 1x20}
      - {series: 'gw_breaker_state{instance="a",service="old",region="eu",state="open"}', values: 1x20}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 4m, exp_samples: []}

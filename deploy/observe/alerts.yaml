# Prometheus alert rules. Each alert names its runbook; deploy/observe/alerts.test.yaml tests when
# they fire. tests/e2e/alerts_test.sh fires the first group on a live cluster; tests/e2e/status_test.sh tests gw_finding.
groups:
  - name: quorumgate
    rules:
      - alert: NodeUnreachable
        expr: up{job="quorumgate"} == 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is unreachable", runbook: docs/runbooks/region-lost.md}
      - alert: NoLeader
        expr: max(gw_raft_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "the cluster has no leader: changes are rejected, but traffic is served", runbook: docs/runbooks/no-leader.md}
      - alert: NoSpareVoter
        expr: sum by (instance) (gw_members{role="voter",state=~"leader|follower"}) <= floor(sum by (instance) (gw_members{role="voter"}) / 2) + 1 and sum by (instance) (gw_members{role="voter"}) > 2
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "losing one more voter would lose the quorum", runbook: docs/runbooks/lost-majority.md}
      - alert: MemberBehind
        expr: gw_raft_peer_lag_entries > 10000
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.peer }} is {{ $value }} log entries behind", runbook: docs/runbooks/no-leader.md}
      - alert: MemberHalted
        expr: gw_member_halted == 1
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} cannot write its Raft log; it serves its last configuration", runbook: docs/runbooks/disk-full.md}
      - alert: DiskLow
        expr: gw_disk_low == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is low on disk space and avoids leadership", runbook: docs/runbooks/disk-full.md}
      - alert: StatesDiffer
        expr: gw_member_quarantined == 1 or gw_state_split == 1
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has a state that differs from the majority's", runbook: docs/runbooks/restore.md}
      - alert: RegionAway
        expr: max by (region) (gw_region_state{state="active"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.region }} is not active: some or all of its traffic goes elsewhere", runbook: docs/runbooks/region-lost.md}
      - alert: BreakerOpen
        expr: >-
          max by (service, region) (gw_breaker_state{state=~"open|half-open|forced-open"}) == 1
          unless on (service) label_replace(gw_finding{condition="unused_service_unavailable"}, "service", "$1", "object", "service/(.*)")
        for: 30s
        labels: {severity: warning}
        annotations: {summary: "the breaker of {{ $labels.service }} is open in {{ $labels.region }}: gwctl explain breaker {{ $labels.service }}", runbook: docs/guides/health-checks.md}
      - alert: RequestsFail
        expr: sum by (route) (rate(gw_http_requests_total{code=~"5.."}[5m])) / sum by (route) (rate(gw_http_requests_total[5m])) > 0.05
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $value | humanizePercentage }} of requests to {{ $labels.route }} fail: gwctl doctor", runbook: docs/runbooks/README.md}
      - alert: RequestsShed
        expr: sum by (instance) (rate(gw_requests_shed_total[1m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is overloaded and is shedding requests", runbook: docs/runbooks/scale-out.md}
      - alert: MoreNodesWanted
        expr: sum(max by (region) (gw_desired_nodes)) > sum(gw_ready)
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "the load requires {{ $value }} nodes", runbook: docs/runbooks/scale-out.md}
      - alert: CertificateEnds
        expr: min by (certificate) (gw_tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.certificate }} expires in {{ $value | humanizeDuration }}", runbook: docs/runbooks/expired-certificate.md}
      - alert: NodeCertificateEnds
        expr: gw_node_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "the node certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}; its peers will then reject it", runbook: docs/runbooks/expired-certificate.md}
      - alert: RevisionNotServed
        # Compares with the revision of a minute ago, because a node always lags slightly during continuous changes.
        expr: min_over_time(gw_config_visible_revision[1m]) > gw_config_revision
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not serve the latest configuration revision; see its log", runbook: docs/runbooks/README.md}
      - alert: AccessLogLost
        expr: increase(gw_access_log_lost_lines_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} lost {{ $value }} access log lines", runbook: docs/operations/access-log.md}
      - alert: SpansLost
        expr: increase(gw_telemetry_dropped_total{sink="traces"}[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} lost {{ $value }} trace spans", runbook: docs/operations/traces.md}
      - alert: BackupFailed
        expr: increase(gw_backups_total{result="failed"}[1d]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} failed to write a backup", runbook: docs/operations/backup.md}
  # gw_finding is what gwctl doctor reports. Every node exports the findings of all nodes, so each alert fires once.
  - name: quorumgate-findings
    rules:
      - alert: ServiceUnavailable
        expr: max by (object) (gw_finding{condition="service_unavailable",severity!="notice"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.object }} has no healthy endpoint: gwctl doctor", runbook: docs/operations/status.md}
      - alert: ServiceDownInRegion
        expr: max by (object) (gw_finding{condition="service_down_in_region",severity!="notice"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.object }} has no healthy endpoint in a region: gwctl doctor", runbook: docs/operations/status.md}
      - alert: RouteBreakerOpen
        expr: max by (object) (gw_finding{condition="route_breaker_open",severity!="notice"}) == 1
        for: 30s
        labels: {severity: warning}
        annotations: {summary: "the breaker of {{ $labels.object }} is open: gwctl doctor", runbook: docs/guides/health-checks.md}
      - alert: LocalBreakerOpen
        expr: max by (object) (gw_finding{condition="local_breaker_open",severity!="notice"}) == 1
        for: 30s
        labels: {severity: warning}
        annotations: {summary: "a node has opened its own breaker for {{ $labels.object }}: gwctl doctor", runbook: docs/guides/health-checks.md}
      - alert: CertificateInvalid
        expr: max by (object) (gw_finding{condition=~"certificate_invalid|certificate_unusable",severity!="notice"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "a certificate of {{ $labels.object }} has expired, is not valid yet or cannot be loaded", runbook: docs/runbooks/expired-certificate.md}
      - alert: NodeCertificateInvalid
        expr: max by (object) (gw_finding{condition="node_certificate_invalid",severity!="notice"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "the certificate of {{ $labels.object }} has expired or is not valid yet", runbook: docs/runbooks/expired-certificate.md}
      - alert: ClusterCaExpiring
        expr: max by (object) (gw_finding{condition="cluster_ca_expiring",severity!="notice"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "the CA certificate of the {{ $labels.object }} expires within 30 days", runbook: docs/operations/cluster-pki.md}
      - alert: ListenerFailed
        expr: max by (object) (gw_finding{condition="listener_failed",severity!="notice"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.object }} is not open on some node: gwctl doctor", runbook: docs/operations/status.md}
      - alert: HealthChecksLate
        expr: max by (object) (gw_finding{condition="checks_late",severity!="notice"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "health checks run late, so failed endpoints are found late", runbook: docs/operations/status.md}
      - alert: MetricSeriesDropped
        expr: max by (object) (gw_finding{condition="metric_series_dropped",severity!="notice"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "metric series are counted as _other: raise telemetry.metrics.maxSeries", runbook: docs/operations/monitoring.md}
      - alert: JwksUnavailable
        expr: max by (object) (gw_finding{condition="jwks_unavailable",severity!="notice"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.object }} has no keys, so its tokens are rejected: gwctl doctor", runbook: docs/guides/authentication.md}
      - alert: MemberStuck
        expr: max by (object) (gw_finding{condition="member_stuck",severity!="notice"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.object }} does not follow the log: gwctl doctor", runbook: docs/operations/membership.md}
      - alert: MemberCloned
        expr: max by (object) (gw_finding{condition="member_cloned",severity!="notice"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.object }} runs on a cloned or restored data directory: gwctl doctor", runbook: docs/operations/membership.md}
      - alert: MapFull
        expr: max by (object) (gw_finding{condition="map_full",severity!="notice"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "the store of {{ $labels.object }} has reached store.mapSize", runbook: docs/operations/disk.md}
      - alert: MapNearlyFull
        expr: max by (object) (gw_finding{condition="map_nearly_full",severity!="notice"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "the store of {{ $labels.object }} is close to store.mapSize", runbook: docs/operations/disk.md}
      - alert: ClockSkew
        expr: max by (object) (gw_finding{condition="clock_skew",severity!="notice"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "the clock of {{ $labels.object }} differs from the others: gwctl doctor", runbook: docs/operations/status.md}

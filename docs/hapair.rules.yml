# Alerts for the metrics of `hapair status --format prometheus`. Add this file to `rule_files` in prometheus.yml.
groups:
  - name: hapair
    rules:
      - alert: HapairTrouble
        expr: hapair_troubles > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.name }} {{ $labels.node }} {{ $labels.resource }}"
          description: "`hapair status` has the cause and the remedy."
      - alert: HapairUnreachable
        expr: max without (node) (hapair_node_reachable) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.cluster }}: neither node answers"
      - alert: HapairNoFailover
        expr: hapair_vm_failover_ready == 0
        for: 1h
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.cluster }}: {{ $labels.vm }} would not survive the loss of its node"
      - alert: HapairMetricsStale
        expr: time() - hapair_status_timestamp_seconds > 600 or absent(hapair_status_timestamp_seconds)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The job that runs `hapair status` has stopped"

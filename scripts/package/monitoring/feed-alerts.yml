# Alert rules for casbook feed. Set CASBOOK_FEED_METRICS, scrape each feed in a job named "feed",
# and add this file to rule_files in prometheus.yml.
groups:
  - name: casbook-feed
    rules:
      - alert: CasbookFeedDown
        expr: up{job="feed"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The feed on {{ $labels.instance }} is not responding"
          action: "Find out from its log why it stopped (journalctl -u casbook-feed@NAME). Remove the cause, then run systemctl restart casbook-feed@NAME."
          runbook: /usr/share/casbook/reference/feed.md#monitoring-the-feed

      - alert: CasbookFeedLagging
        expr: casbook_feed_lag_seconds > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The feed of book {{ $labels.book }} on {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
          action: "Read its log (journalctl -u casbook-feed@NAME), and check that the target is up and not blocked by a lock."
          runbook: /usr/share/casbook/reference/feed.md#monitoring-the-feed

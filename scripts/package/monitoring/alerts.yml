# Alert rules for Prometheus. Scrape each daemon under a job with "casbook" in its name, and add:
#   rule_files: [/usr/share/casbook/alerts.yml]
groups:
  - name: casbook
    rules:
      - alert: CasbookDown
        expr: up{job=~".*casbook.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The daemon on {{ $labels.instance }} does not answer"
          action: "Read why it ended (journalctl -u casbook@BOOK), and start it."
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookNoLeader
        expr: max by (job, book) (casbook_cluster_leads) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No host leads {{ $labels.book }}, so nothing is paid"
          action: "Start the hosts that are down. Recover only if most disks are lost for good."
          runbook: /usr/share/casbook/RUNBOOK.md#loss-of-a-majority

      - alert: CasbookDiverged
        expr: casbook_cluster_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} differs from the others'"
          action: "Keep its journal, test the host's memory, and have it come back empty."
          runbook: /usr/share/casbook/RUNBOOK.md#loss-of-a-disk

      - alert: CasbookDiskFull
        expr: casbook_journal_state{state="no_space"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The journal of {{ $labels.book }} on {{ $labels.instance }} has no room"
          action: "Remove the reserve file and take checkpoints. Remove no file of the journal."
          runbook: /usr/share/casbook/RUNBOOK.md#a-full-disk

      - alert: CasbookBackpressure
        expr: increase(casbook_unrecorded_refusals_total{reason="backpressure"}[2m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} refuses payments, for its record ring is full"
          action: "Find in casbook status which subscriber lags; restart it, or casbook unfollow."
          runbook: /usr/share/casbook/RUNBOOK.md#a-stuck-subscriber

      - alert: CasbookFull
        expr: increase(casbook_unrecorded_refusals_total{reason=~"payment_window_full|book_full|sessions_full"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} refuses calls with {{ $labels.reason }}"
          action: "Give that table more room by casbook resize."
          runbook: /usr/share/casbook/RUNBOOK.md#size

      - alert: CasbookError
        expr: casbook_trouble{severity="error", name!="no_next_segment"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} reports {{ $labels.name }}"
          action: "{{ $labels.text }}"
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookWarning
        expr: casbook_trouble{severity="warn", name!~"io_uring_refused|direct_io_unavailable|clock_disagrees|payment_window_filling"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} reports {{ $labels.name }}"
          action: "{{ $labels.text }}"
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookTableFilling
        expr: label_replace({__name__=~"casbook_.+_fill_ratio"}, "table", "$1", "__name__", "casbook_(.+)_fill_ratio") > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Table {{ $labels.table }} of {{ $labels.book }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          action: "Give it more room by casbook resize."
          runbook: /usr/share/casbook/RUNBOOK.md#size

      - alert: CasbookWindowFullSoon
        expr: casbook_payment_window_full_seconds < 2 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The window of {{ $labels.book }} on {{ $labels.instance }} is full in {{ $value | humanizeDuration }}"
          action: "Give it more room by casbook resize --payments."
          runbook: /usr/share/casbook/RUNBOOK.md#size

      - alert: CasbookSubscriberLagging
        expr: casbook_follower_lag_records / ignoring (follower) group_left casbook_ring_records_max > 0.4
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Subscriber {{ $labels.follower }} of {{ $labels.book }} on {{ $labels.instance }} holds much of the ring"
          action: "Restart it, or casbook unfollow, before payments are refused."
          runbook: /usr/share/casbook/RUNBOOK.md#a-stuck-subscriber

      - alert: CasbookHostLagging
        expr: casbook_node_synced_lsn < ignoring (node) group_left casbook_durable_lsn offset 1m and ignoring (node) casbook_cluster_leads == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.book }} is more than a minute behind"
          action: "Look at its daemon, disk and network. The group cannot count on it meanwhile."
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookElections
        expr: max by (job, book) (changes(casbook_term[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "Book {{ $labels.book }} keeps changing its leader, or restarting"
          action: "Look for lost datagrams and overloaded hosts, or raise cluster.election_timeout."
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookSlowDisk
        expr: histogram_quantile(0.99, rate(casbook_journal_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs of {{ $labels.book }} on {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          action: "Look at the disk (iostat, dmesg). If it fails, replace it."
          runbook: /usr/share/casbook/RUNBOOK.md#loss-of-a-disk

      - alert: CasbookClockWrong
        expr: abs(casbook_clock_ahead_seconds) > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          action: "Synchronise it (timedatectl). Payments get wrong dates meanwhile."
          runbook: /usr/share/casbook/RUNBOOK.md#a-wrong-clock

# Alert rules for Prometheus. Scrape each daemon in a job whose name contains "casbook",
# and add this line to prometheus.yml:
#   rule_files: [/usr/share/casbook/alerts.yml]
groups:
  - name: casbook
    rules:
      # 1 if a cluster has a leader.
      - record: casbook:cluster_leads:max
        expr: |
          max by (job, book, cluster_id, group_id) (
            casbook_cluster_leads * on (job, instance, book) group_left (cluster_id, group_id) casbook_group_info
          )

      - alert: CasbookDown
        expr: up{job=~".*casbook.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The daemon on {{ $labels.instance }} is not responding"
          action: "Find out from its log why it stopped (journalctl -u casbook@BOOK, or the file that casbook serve writes to). Then start it with systemctl start casbook@BOOK or casbook serve CONFIG."
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookNoLeader
        # It uses the most exact name that the hosts report. A joining host does not know its group_id yet,
        # and a leader that names no cluster may be the leader of any.
        expr: |
          (
            casbook:cluster_leads:max{group_id!=""} == 0
            or on (job, book, cluster_id)
            max by (job, book, cluster_id) (casbook:cluster_leads:max{cluster_id!=""}) == 0
          ) unless on (job, book) casbook:cluster_leads:max{cluster_id=""} == 1
          or on (job, book) max by (job, book) (casbook:cluster_leads:max) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The cluster{{ with $labels.cluster_id }} {{ . }}{{ end }}{{ with $labels.group_id }} (group {{ . }}){{ end }} of book {{ $labels.book }} has no leader and accepts no payments"
          action: "Start the hosts that are down. Run casbook cluster recover only if a majority of the disks is permanently lost."
          runbook: /usr/share/casbook/RUNBOOK.md#loss-of-a-majority

      - alert: CasbookDiverged
        # A host that rebuilds by itself may have finished before the next scrape.
        expr: |
          casbook_cluster_diverged == 1
          or max without (name, subject, severity, text) (casbook_trouble{name="divergence_evidence"})
        labels: {severity: critical}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} has diverged from the rest of the cluster"
          action: "Keep the host's journal and test its memory. Unless the host has rebuilt the book by itself, rebuild it as described under 'A diverged book' in the runbook. If only this host diverges again, treat its disk as lost."
          runbook: /usr/share/casbook/RUNBOOK.md#a-diverged-book

      - alert: CasbookDiskFull
        expr: casbook_journal_state{state="no_space"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The journal of book {{ $labels.book }} on {{ $labels.instance }} has run out of disk space"
          action: "Delete the reserve file, then run casbook checkpoint twice so that the daemon can delete old segments. Do not delete any file of the journal yourself."
          runbook: /usr/share/casbook/RUNBOOK.md#a-full-disk

      - alert: CasbookBackpressure
        expr: increase(casbook_unrecorded_refusals_total{reason="backpressure"}[2m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} is refusing payments because its record ring is full"
          action: "Run casbook status to find the subscriber that lags. Restart it, or remove it with casbook unfollow. If its name is journal, check the daemon and its disk."
          runbook: /usr/share/casbook/RUNBOOK.md#a-stuck-subscriber

      - alert: CasbookFull
        expr: increase(casbook_unrecorded_refusals_total{reason=~"payment_window_full|book_full|sessions_full"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} is refusing calls with {{ $labels.reason }}"
          action: "Run casbook status to see which limit was reached, and raise it with casbook resize."
          runbook: /usr/share/casbook/RUNBOOK.md#size

      - alert: CasbookError
        expr: casbook_trouble{severity="error", name!="no_next_segment"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} reports the error {{ $labels.name }}"
          action: "{{ $labels.text }}"
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookWarning
        expr: casbook_trouble{severity="warn", name!~"io_uring_refused|direct_io_unavailable|clock_disagrees|disk_filling|terms_low|certificate_expiring|divergence_evidence"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} reports the warning {{ $labels.name }}"
          action: "{{ $labels.text }}"
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookTableFilling
        expr: label_replace({__name__=~"casbook_.+_fill_ratio"}, "table", "$1", "__name__", "casbook_(.+)_fill_ratio") > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.table }} table of book {{ $labels.book }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          action: "Raise the limit with casbook resize before the table is full."
          runbook: /usr/share/casbook/RUNBOOK.md#size

      - alert: CasbookSubscriberLagging
        expr: casbook_follower_lag_records / ignoring (follower) group_left casbook_ring_records_max > 0.4
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Subscriber {{ $labels.follower }} of book {{ $labels.book }} on {{ $labels.instance }} lags by {{ $value | humanizePercentage }} of the record ring"
          action: "Restart the subscriber, or remove it with casbook unfollow, before the ring fills and payments are refused."
          runbook: /usr/share/casbook/RUNBOOK.md#a-stuck-subscriber

      - alert: CasbookHostLagging
        expr: casbook_node_synced_lsn < ignoring (node) group_left casbook_durable_lsn offset 1m and ignoring (node) casbook_cluster_leads == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of book {{ $labels.book }} lags by more than a minute"
          action: "Check that node's daemon, disk and network. Until it catches up, the cluster tolerates one failure fewer."
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookElections
        expr: |
          max by (job, book, cluster_id, group_id) (
            changes(casbook_term[15m]) * on (job, instance, book) group_left (cluster_id, group_id) casbook_group_info
          ) > 4
        labels: {severity: warning}
        annotations:
          summary: "Book {{ $labels.book }}{{ with $labels.group_id }} (group {{ . }}){{ end }} keeps changing its leader or restarting"
          action: "Check the daemons' logs for restarts, and look for packet loss and overloaded hosts. If the hosts are only slow, raise cluster.election_timeout."
          runbook: /usr/share/casbook/RUNBOOK.md#first-look

      - alert: CasbookDiskFilling
        expr: casbook_disk_full_seconds < 30 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The history of book {{ $labels.book }} on {{ $labels.instance }} will fill its disk in {{ $value | humanizeDuration }}"
          action: "Run casbook status, which names the disk. Enlarge it, move old history with journal.cold_directory, or run casbook journal drop-history."
          runbook: /usr/share/casbook/RUNBOOK.md#a-full-disk

      - alert: CasbookTermsLow
        expr: casbook_terms_left < 8192
        labels: {severity: warning}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} has {{ $value }} terms left"
          action: "Each restart and election uses a term, and the book stops when none is left. Stop any loop that uses them, and plan a renumbering."
          runbook: /usr/share/casbook/RUNBOOK.md#running-out-of-terms

      - alert: CasbookCertificateExpiring
        expr: |
          casbook_gateway_certificate_left_seconds and on (job, instance, book, gateway)
          label_replace(casbook_trouble{name="certificate_expiring"}, "gateway", "$1", "subject", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of the gateway at {{ $labels.gateway }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          action: "Replace the files that gateway.tls_certificate and gateway.tls_key name, and send SIGHUP to the gateway."
          runbook: /usr/share/casbook/RUNBOOK.md#an-expiring-certificate

      - alert: CasbookGroupUnavailable
        expr: casbook_gateway_groups_unavailable > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The gateway of book {{ $labels.book }} on {{ $labels.instance }} cannot reach {{ $value }} of the other groups"
          action: "Run casbook groups show, and bring back the groups that do not answer."
          runbook: /usr/share/casbook/RUNBOOK.md#trouble-between-groups

      - alert: CasbookPaymentStuck
        expr: casbook_gateway_oldest_crossing_seconds > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A payment from book {{ $labels.book }} on {{ $labels.instance }} to another group has been unfinished for {{ $value | humanizeDuration }}"
          action: "Run casbook groups show, which names the payment and the group that it waits for."
          runbook: /usr/share/casbook/RUNBOOK.md#trouble-between-groups

      - alert: CasbookMoveFailing
        expr: casbook_gateway_move_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Book {{ $labels.book }} on {{ $labels.instance }} keeps failing to move slots to another group"
          action: "Run casbook groups show for the cause. Remove it, or run casbook groups cancel."
          runbook: /usr/share/casbook/RUNBOOK.md#trouble-between-groups

      - alert: CasbookBackupOld
        # One host's backup is enough for its cluster. A book without any backup has no age.
        expr: |
          group by (job, book, cluster_id, group_id) (casbook_group_info) unless
          group by (job, book, cluster_id, group_id) (
            casbook_group_info and on (job, instance, book) casbook_backup_age_seconds < 26 * 3600
          )
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Book {{ $labels.book }} has no backup from the last 26 hours"
          action: "Take a backup, and read its warnings. If casbook-backup@BOOK is enabled, find out from its log why it has stopped or fallen behind."
          runbook: /usr/share/casbook/RUNBOOK.md#back-up

      - alert: CasbookSlowDisk
        expr: histogram_quantile(0.99, rate(casbook_journal_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The slowest 1% of the journal syncs of book {{ $labels.book }} on {{ $labels.instance }} take at least {{ $value | humanizeDuration }}"
          action: "Check the disk with iostat and dmesg, and replace it if it is failing."
          runbook: /usr/share/casbook/RUNBOOK.md#loss-of-a-disk

      - alert: CasbookClockWrong
        expr: abs(casbook_clock_ahead_seconds) > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          action: "Synchronise the clock (timedatectl). Until then, payments are recorded with wrong timestamps."
          runbook: /usr/share/casbook/RUNBOOK.md#a-wrong-clock

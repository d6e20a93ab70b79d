# Alert rules for Prometheus. Each cluster is a job whose name begins with "cartwheel".
# A rolling restart triggers none of them if each node is back within ten minutes.
groups:
  - name: cartwheel-wake-somebody
    rules:
      - alert: CartwheelNoNodeAnswers
        expr: max by (job) (up{job=~"cartwheel.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape any node of {{ $labels.job }}"
          description: The cluster is down, or its address or password is wrong. Try cartwheel status.

      - alert: CartwheelCannotWrite
        expr: cartwheel_slots_without_quorum > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches too few nodes to write"
          description: Start the nodes that are down, or repair the network. INFO peers lists the unreachable nodes.

      # Use min, because a single isolated node reports all other nodes as down.
      - alert: CartwheelTwoNodesDown
        expr: min by (job) (cartwheel_nodes - cartwheel_nodes_reachable) >= 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.job }} are down"
          description: Some keys have at most one replica left. Restart the nodes.

      # The second operand catches a loss that precedes the node's first scrape.
      - alert: CartwheelPartitionsLost
        expr: |
          increase(cartwheel_partitions_lost_total[1h]) > 0
          or (cartwheel_partitions_lost_total > 0 and redis_uptime_in_seconds < 3600)
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has taken over partitions whose copies were all lost"
          description: Keys are missing. The node's log names the partitions. Restore a backup.

      # A single burst affects the rate for one minute, so only failures that last over a minute trigger this.
      - alert: CartwheelQuorumFailures
        expr: sum by (job, operation) (rate(cartwheel_quorum_failures_total[1m])) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Too few replicas of {{ $labels.job }} answer a {{ $labels.operation }}"
          description: Clients get errors. INFO peers shows which nodes are down or slow.

      - alert: CartwheelWritesRefused
        expr: rate(cartwheel_waiting_writes_refused_total[1m]) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses writes"
          description: Clients write faster than replicas can store the data. Look for a slow disk, or add nodes.

      - alert: CartwheelDiskFull
        expr: cartwheel_disk_nearly_full == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: The node rejects writes that need more disk space. Delete keys, or give it a larger disk.

      - alert: CartwheelStoreFailures
        expr: increase(cartwheel_store_failures_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has storage errors"
          description: The disk is failing, or files cannot be written. See the node's log.

      - alert: CartwheelSearchMemoryFull
        expr: cartwheel_search_indexes_over_limit > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "An index on {{ $labels.instance }} does not fit in search-maxmemory"
          description: Searches of that index can fail. Raise search-maxmemory, or drop an index. The node's log names it.

      - alert: CartwheelCertificateExpired
        expr: cartwheel_tls_certificate_expiry_timestamp_seconds - time() <= 0
        labels: { severity: critical }
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.link }} has expired"
          description: New connections fail. Replace the files; the node reloads them automatically.

  - name: cartwheel-look-today
    rules:
      - alert: CartwheelNodeDown
        expr: max by (job, peer) (cartwheel_peer_reachable) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "No node of {{ $labels.job }} reaches {{ $labels.peer }}"
          description: Restart the node. After a day of downtime, it must validate its partitions against other replicas.

      # Suppressed while a node is down, which CartwheelNodeDown reports.
      - alert: CartwheelUnderReplicated
        expr: |
          max by (job) (cartwheel_partitions_under_replicated) > 0
          unless on (job) max by (job, peer) (cartwheel_peer_reachable) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have fewer than N complete copies"
          description: A node is refilling or catching up, and cartwheel status shows the progress. Before you stop a node, run cartwheel status --can-stop.

      - alert: CartwheelLinksDown
        expr: |
          count by (job, instance) (
            cartwheel_peer_reachable == 0
            and on (job, peer) max by (job, peer) (cartwheel_peer_reachable) == 1
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} of the nodes that others can reach"
          description: Check the network and the firewall rules for the peer ports. INFO peers gives the reason.

      # Suppressed while a node is down, which CartwheelNodeDown reports.
      - alert: CartwheelNoMetrics
        expr: |
          up{job=~"cartwheel.*"} == 0
          unless on (job) max by (job, peer) (cartwheel_peer_reachable) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus gets no metrics from {{ $labels.instance }}"
          description: This node is not monitored. Check its console-port and the password, or remove the target if the node has left.

      - alert: CartwheelHintsStuck
        expr: |
          cartwheel_hints_pending > 0
          unless on (job) cartwheel_peer_reachable == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has undelivered hints although all nodes are up"
          description: A node is not receiving the writes that it missed. Check INFO healing and the logs.

      - alert: CartwheelHintsDropped
        expr: increase(cartwheel_hints_dropped_total{reason="full"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is dropping hints because hint-bytes-max is reached"
          description: A node has missed too many writes for hinted handoff. Anti-entropy will repair it, which takes longer.

      - alert: CartwheelPartitionsUnsettled
        expr: |
          cartwheel_partitions_unsettled > 0
          unless on (job) cartwheel_peer_reachable == 0
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has partitions awaiting validation although all nodes are up"
          description: Tombstones cannot be purged until validation ends. INFO healing shows which nodes it is waiting for.

      # For a daily schedule. Applies from the first attempt on, so a cluster without scheduled backups is exempt.
      - alert: CartwheelBackupOverdue
        expr: |
          time() - max by (job) (cartwheel_backup_last_completed_timestamp_seconds) > 24 * 3600
          and max by (job) (cartwheel_backup_last_started_timestamp_seconds + cartwheel_backup_last_completed_timestamp_seconds) > 0
        for: 3h
        labels: { severity: warning }
        annotations:
          summary: "No backup of {{ $labels.job }} has completed for over a day"
          description: See the log of the backup job. If you have ended the schedule, run DYNAMO BACKUP RESET.

      - alert: CartwheelClockWrong
        expr: cartwheel_clock_right == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from those of other nodes"
          description: Fix time synchronization (NTP) on that machine.

      # Keyspaces differ temporarily while a configuration change is rolled out.
      - alert: CartwheelKeyspacesDiffer
        expr: max by (job) (cartwheel_nodes_with_other_keyspaces) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.job }} have different keyspaces"
          description: cartwheel status shows the difference. Give all nodes the same keyspace options.

      - alert: CartwheelMemoryHigh
        expr: redis_memory_used_rss_bytes{job=~"cartwheel.*"} / redis_total_system_memory_bytes > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its machine's memory"
          description: Lower maxmemory.

      - alert: CartwheelSearchMemoryHigh
        expr: cartwheel_search_memory_bytes / cartwheel_search_memory_max_bytes > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of search-maxmemory"
          description: At the limit, searches fail. Raise search-maxmemory, drop an index, or add nodes.

      - alert: CartwheelDiskLow
        expr: cartwheel_disk_free_bytes / cartwheel_disk_size_bytes < 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} left"
          description: Give it a larger disk, or add nodes.

      - alert: CartwheelNodeSlow
        expr: cartwheel_slow == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is much slower than its peers"
          description: Run cartwheel status to see whether its CPU, its network or its disk is the cause.

      - alert: CartwheelLoopSlow
        expr: cartwheel_loop_delay_seconds > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a high event loop delay"
          description: Check the machine for CPU contention and swapping.

      - alert: CartwheelConnectionsRejected
        expr: increase(redis_rejected_connections_total{job=~"cartwheel.*"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejects connections"
          description: maxclients is reached. Raise it, or find the app that leaks connections.

      - alert: CartwheelLoginsFail
        expr: rate(redis_acl_access_denied_auth_total{job=~"cartwheel.*"}[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Logins at {{ $labels.instance }} fail"
          description: An application has a wrong password, or an attacker is guessing passwords. ACL LOG shows the clients.

      - alert: CartwheelCertificateEndsSoon
        expr: cartwheel_tls_certificate_expiry_timestamp_seconds - time() > 0 < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.link }} expires within 14 days"
          description: Replace the files; the node reloads them automatically.

  # A cluster without links has none of these metrics.
  - name: cartwheel-sites
    rules:
      - alert: CartwheelSiteLinkDown
        expr: max by (job, remote_site) (cartwheel_site_link_up) == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The link from {{ $labels.job }} to site {{ $labels.remote_site }} is down"
          description: Writes are not replicated. Restore the site or the network. cartwheel link status gives the reason.

      - alert: CartwheelSiteLinkRefused
        expr: |
          max by (job, remote_site) (cartwheel_site_link_state{state="refused"}) == 1
          unless max by (job, remote_site) (cartwheel_site_link_up) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The link from {{ $labels.job }} to site {{ $labels.remote_site }} is refused"
          description: The link will not recover by itself. cartwheel link status gives the reason.

      # Each node reports an upper bound for the whole site, or +Inf, so the lowest is the most accurate.
      # Not suppressed while the link is down, because a flapping link would then trigger neither alert.
      - alert: CartwheelSiteLagHigh
        expr: min by (job, remote_site, direction) (cartwheel_site_lag_seconds) > 60
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The link from {{ $labels.job }} to site {{ $labels.remote_site }} lags ({{ $labels.direction }})"
          description: The lag is over a minute, or unknown. Unless the site is being seeded, check the bandwidth, and INFO sites for refused rows and silent nodes.

      - alert: CartwheelSiteNotVerified
        expr: min by (job, remote_site) (cartwheel_site_verified_age_seconds) > 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The link from {{ $labels.job }} to site {{ $labels.remote_site }} is not verified"
          description: No recent exchange has compared all partitions. Look for failed exchanges in the logs of both sites.

      - alert: CartwheelSiteRetentionHigh
        expr: max by (job) (cartwheel_site_retained_bytes / cartwheel_site_retained_max_bytes) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} uses {{ $value | humanizePercentage }} of link-retain-bytes"
          description: Deleted data is kept for a site that is behind. Restore that site, remove it, or raise the limit.

      - alert: CartwheelSiteRetentionNearlyFull
        expr: max by (job) (cartwheel_site_retained_bytes / cartwheel_site_retained_max_bytes) > 0.8
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} uses {{ $value | humanizePercentage }} of link-retain-bytes"
          description: At the limit, the sites that are behind are removed and must be seeded again. Restore them, or raise the limit.

      # A removal resolves the alerts above, which would otherwise look like a recovery.
      - alert: CartwheelSiteLinkRemoved
        expr: |
          group by (job, remote_site) (max_over_time(cartwheel_site_link_up[1h]))
          unless on (job, remote_site) cartwheel_site_link_up
          and on (job) cartwheel_nodes
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The link from {{ $labels.job }} to site {{ $labels.remote_site }} was removed"
          description: Unless an operator removed it, one of the sites has reached link-retain-bytes. See the logs.

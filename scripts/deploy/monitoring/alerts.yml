# Alert rules for Prometheus. Each cluster is a job whose name begins with "cartwheel".
# A rolling restart sets off none of them, if each node is back within ten minutes.
groups:
  - name: cartwheel-wake-somebody
    rules:
      - alert: CartwheelNoNodeAnswers
        expr: max by (job) (up{job=~"cartwheel.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus gets metrics from no node of {{ $labels.job }}"
          description: The cluster is down, or its address or password is wrong. Try cartwheel status.

      - alert: CartwheelCannotWrite
        expr: cartwheel_slots_without_quorum > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches too few nodes to write"
          description: Start the nodes that are down, or mend the network. INFO peers says which are missing.

      # min: a node that is cut off misses all others, and is itself only one.
      - alert: CartwheelTwoNodesDown
        expr: min by (job) (cartwheel_nodes - cartwheel_nodes_reachable) >= 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.job }} are down"
          description: Some keys have one copy left, or none. Start the nodes again.

      # One burst stays in the rate for a minute, so this takes failures that go on for more than another.
      - alert: CartwheelQuorumFailures
        expr: sum by (job, operation) (rate(cartwheel_quorum_failures_total[1m])) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Too few replicas of {{ $labels.job }} answer a {{ $labels.operation }}"
          description: Clients get errors. INFO peers says which nodes are away or slow.

      - alert: CartwheelWritesRefused
        expr: rate(cartwheel_waiting_writes_refused_total[1m]) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses writes"
          description: Clients write faster than replicas take it. Look for a slow disk, or add nodes.

      - alert: CartwheelDiskFull
        expr: cartwheel_disk_nearly_full == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: The node refuses writes that need more room. Delete keys, or give it a larger disk.

      - alert: CartwheelStoreFailures
        expr: increase(cartwheel_store_failures_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "The store of {{ $labels.instance }} fails"
          description: Its disk fails, or files cannot be written. Its log says more.

      - alert: CartwheelCertificateExpired
        expr: cartwheel_tls_certificate_expiry_timestamp_seconds - time() <= 0
        labels: { severity: critical }
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.link }} has expired"
          description: New connections fail. Replace the files; the node reads them by itself.

  - name: cartwheel-look-today
    rules:
      - alert: CartwheelNodeDown
        expr: max by (job, peer) (cartwheel_peer_reachable) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "No node of {{ $labels.job }} reaches {{ $labels.peer }}"
          description: Start it again. After a day it has to fetch all its data anew.

      - alert: CartwheelLinksDown
        expr: |
          count by (job, instance) (
            cartwheel_peer_reachable == 0
            and on (job, peer) max by (job, peer) (cartwheel_peer_reachable) == 1
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} misses {{ $value }} of the nodes that others reach"
          description: Look at the network and the firewall for peer ports. INFO peers gives the reason.

      # While a node is down, CartwheelNodeDown says so.
      - alert: CartwheelNoMetrics
        expr: |
          up{job=~"cartwheel.*"} == 0
          unless on (job) max by (job, peer) (cartwheel_peer_reachable) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus gets no metrics from {{ $labels.instance }}"
          description: No rule watches this node. Look at its console-port and the password, or remove a node that has left.

      - alert: CartwheelHintsStuck
        expr: |
          cartwheel_hints_pending > 0
          unless on (job) cartwheel_peer_reachable == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps hints although all nodes are up"
          description: A node does not get what it missed. Look at INFO healing and the logs.

      - alert: CartwheelHintsDropped
        expr: increase(cartwheel_hints_dropped_total{reason="full"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no room for more hints"
          description: A node was down for long. It is repaired by comparison, which takes longer.

      - alert: CartwheelPartitionsUnsettled
        expr: |
          cartwheel_partitions_unsettled > 0
          unless on (job) cartwheel_peer_reachable == 0
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has unsettled partitions although all nodes are up"
          description: Deletions cannot be forgotten, and take room. INFO healing says which nodes it waits for.

      - alert: CartwheelClockWrong
        expr: cartwheel_clock_right == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from those of other nodes"
          description: Mend the time service (NTP) of that machine.

      # They differ for as long as a change goes from node to node.
      - alert: CartwheelKeyspacesDiffer
        expr: max by (job) (cartwheel_nodes_with_other_keyspaces) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.job }} have different keyspaces"
          description: cartwheel status names the difference. Give all nodes the same keyspace options.

      - alert: CartwheelMemoryHigh
        expr: redis_memory_used_rss_bytes{job=~"cartwheel.*"} / redis_total_system_memory_bytes > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizePercentage }} of its machine's memory"
          description: Lower maxmemory.

      - alert: CartwheelDiskLow
        expr: cartwheel_disk_free_bytes / cartwheel_disk_size_bytes < 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} left"
          description: Give it a larger disk, or add nodes.

      - alert: CartwheelLoopSlow
        expr: cartwheel_loop_delay_seconds > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lacks processor time"
          description: Look what else runs on its machine, and whether that swaps.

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
          description: Somebody tries passwords, or an app has a wrong one. ACL LOG says who.

      - alert: CartwheelCertificateEndsSoon
        expr: cartwheel_tls_certificate_expiry_timestamp_seconds - time() > 0 < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.link }} ends within 14 days"
          description: Replace the files; the node reads them by itself.

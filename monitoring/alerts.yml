# Alerts for Prometheus: name this file under `rule_files`. A job is a cluster: its nodes are the
# targets (docs/operating/monitoring.md). A job counts as ram's if it has `ram` as a word in its
# name, or has had a node that answered within the last day.
#
# If a target has a label that ram also exports, Prometheus renames ram's to exported_NAME. So the
# rules select by ram_cluster and ram_role, and by both forms of other labels. Nodes before version
# 0.4 have only cluster and role.
groups:
  - name: ram
    rules:
      - alert: RamNodeDown
        expr: >-
          (up{job=~"(.*[^a-zA-Z])?ram([^a-zA-Z].*)?"}
          or up and on (job) last_over_time(ram_info[1d])) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Restart it; it rejoins and catches up by itself."

      # The series of a node vanish with it, so the rules below see nothing when all nodes are down.
      # With service discovery even `up` vanishes; the last line stands in for it.
      - alert: RamClusterDown
        expr: >-
          (max by (job) (up{job=~"(.*[^a-zA-Z])?ram([^a-zA-Z].*)?"}
          or up and on (job) last_over_time(ram_info[1d]))
          or 0 * max by (job) (last_over_time(ram_info[1h]))) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} answers"
          description: >-
            Start the nodes. Without --data-dir their data is lost: start them from a backup
            (docs/operating/backup.md). Do not restart a node that still runs.

      - alert: RamClusterReplaced
        expr: >-
          count by (job) (count by (job, ram_cluster) (last_over_time(ram_info{ram_cluster!=""}[30m])
          or label_replace(last_over_time(ram_info{ram_cluster="", cluster=~"[0-9a-f]{32}"}[30m]),
          "ram_cluster", "$1", "cluster", "(.*)"))) > 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has a new cluster id: its data may be lost"
          description: >-
            Unless you ran `ram recover` or restored a backup, all nodes restarted and bootstrapped
            a new cluster, or some formed a second one. Check `ram status` at each node; if the
            data is gone, restore a backup (docs/operating/backup.md).

      - alert: RamNoMajority
        expr: >-
          max by (job) (ram_state{state="no-quorum"} or ram_state{exported_state="no-quorum"})
          - max by (job) (ram_state{state="ok"} or ram_state{exported_state="ok"}) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no quorum: reads and writes fail"
          description: >-
            Bring the network or the paused machines back. If nodes were killed, see
            docs/operating/quorum-loss.md before you start anything.

      # Not for a cluster that is meant to have one node: one voter, and one target.
      - alert: RamNoneMayFail
        expr: >-
          ((sum by (job) (ram_member_up{ram_role="voter"} or ram_member_up{ram_role="", role="voter"})
          - floor(count by (job) (ram_member_up{ram_role="voter"} or ram_member_up{ram_role="", role="voter"}) / 2) - 1)
          and (count by (job) (ram_member_up{ram_role="voter"} or ram_member_up{ram_role="", role="voter"}) > 1
          or count by (job) (up) > 1)) < 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "If {{ $labels.job }} loses one more voter, it loses its quorum"
          description: "Bring the unreachable voter back, or start a node in its place."

      # Reasons for the health `degraded` that last.
      - alert: RamVoterUnreachable
        expr: >-
          max by (job) (ram_unreachable_voters
          and on (job, instance) (ram_state{state="ok"} or ram_state{exported_state="ok"}) == 1) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} is degraded: {{ $value }} of its voters are unreachable"
          description: "`ram status` at any node names them. Restart them, or repair the network."

      - alert: RamMemberImpaired
        expr: max by (job) (ram_impairments) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} is degraded: a node, link or disk works only in part"
          description: "`ram status` names it. See also docs/concepts/failover.md."

      - alert: RamMemoryFull
        expr: max by (job) (ram_memory_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} is degraded: memory is full, and writes are refused"
          description: "Delete keys, or raise the memory limit (docs/operating/memory.md)."

      - alert: RamDiskFull
        expr: (ram_disk_state{state="full"} or ram_disk_state{exported_state="full"}) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: "Free some space; no restart is needed. Writes fail if most disks are full."

      - alert: RamNotDurable
        expr: >-
          min by (job) (ram_disk_state{state="off"} or ram_disk_state{exported_state="off"})
          + max by (job) (ram_durable) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} has --data-dir, but the cluster is not durable"
          description: >-
            A power loss would lose data. `ram status` shows each member's disk
            (docs/operating/persistence.md).

      - alert: RamNodeNotServing
        expr: (ram_state{state="ok"} or ram_state{exported_state="ok"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not served for five minutes"
          description: "`ram status` says what it waits for."

      - alert: RamMemoryNearlyFull
        expr: ram_memory_bytes / ram_memory_max_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The data takes {{ $value | humanizePercentage }} of the memory limit"
          description: >-
            At 100 % writes are refused (OOM), or keys are evicted, as --when-full
            says. The lowest --max-memory of all nodes counts.

      - alert: RamWritesWait
        expr: rate(ram_member_delayed_seconds_total[5m]) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes wait for {{ or $labels.exported_member $labels.member }}, {{ $value | humanizePercentage }} of the time"
          description: "Its machine or its network is slower than the others'."

      - alert: RamManyElections
        expr: changes(ram_term[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value }} elections in a quarter of an hour"
          description: "The network between nodes may be slower than --failover-after allows for."

      # Nodes of version 0.2.0 lack the first metric; for them the limit is two weeks.
      - alert: RamCertificateEnds
        expr: >-
          (ram_certificate_expiring
          or ((ram_certificate_until_timestamp_seconds > 0) - time() < bool 14 * 86400)) == 1
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires soon, or has expired"
          description: "Replace the file; the node reloads it without a restart."

      - alert: RamClientsRefused
        expr: increase(ram_connections_rejected_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused clients: it is at its connection limit"
          description: "Raise its hard limit of open files, or spread clients over all nodes."

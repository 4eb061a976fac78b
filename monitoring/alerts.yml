# Alerts for Prometheus: name this file under `rule_files`. A job is a cluster: its nodes are the
# targets (docs/operating/monitor.md). A job counts as ram's if it has `ram` as a word in its
# name, or has had a node that answered within the last day.
#
# A job may have all shards of a deployment, because their series have a label `shard`. `up` lacks
# it, so the rules take it from the target's last series.
#
# If a target has a label that ram also exports, Prometheus renames ram's to exported_NAME. So the
# rules select by ram_cluster and ram_role, and by both forms of other labels.
#
# The annotation `health_codes` says what `ram status` reports meanwhile.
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
          health_codes: voter-unreachable,standby-unreachable
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            If it is down, restart it; it rejoins and catches up by itself. If it answers the scrape
            with 401, it runs, and Prometheus' user is missing or has another password.

      # The series of a node vanish with it, so the rules below see nothing when all nodes are down.
      # With service discovery even `up` vanishes; the lines with `0 *` stand in for it, for a job
      # and for one of its shards. A shard counts once it has served slots. A refused login looks
      # the same here, and a cluster that has lost its data refuses every user but `default`.
      - alert: RamClusterDown
        expr: >-
          (max by (job, shard) (up{job=~"(.*[^a-zA-Z])?ram([^a-zA-Z].*)?"}
          or up and on (job) last_over_time(ram_info[1d]))
          or on (job) 0 * max by (job, shard) (last_over_time(ram_info[1h]))
          or max by (job, shard) ((max_over_time(ram_shard_slots{shard!=""}[1d]) > 0)
          * on (job, instance) group_left () max by (job, instance) (up))
          or 0 * max by (job, shard) (max_over_time(ram_shard_slots{shard!=""}[1h]) > 0)
          or 0 * max by (job, shard) (last_over_time(up{shard!=""}[1h])
          and on (job) last_over_time(ram_info[1h]))) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} can be scraped: all are down, or have lost their data and users"
          description: >-
            Read the targets' error in Prometheus. With 401, the nodes run, and may have restarted
            empty: check `ram status`, restore a backup (docs/operating/backup.md), and create
            Prometheus' user again. Otherwise start the nodes; without --data-dir, start them from
            a backup. Do not restart a node that still runs.

      # A new cluster can be scraped only once it has Prometheus' user, which may be hours later. So
      # an id that is new also counts against those of the last day.
      - alert: RamClusterReplaced
        expr: >-
          count by (job, shard) (count by (job, shard, ram_cluster) (last_over_time(ram_info{ram_cluster!=""}[30m])
          or (last_over_time(ram_info{ram_cluster!=""}[1d])
          and on (job, shard) (last_over_time(ram_info{ram_cluster!=""}[30m])
          unless on (job, shard, ram_cluster) last_over_time(ram_info[1d] offset 30m))))) > 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} has a new cluster id: its data may be lost"
          description: >-
            Unless you ran `ram recover` or restored a backup, all nodes restarted and bootstrapped
            a new cluster, or some formed a second one. Check `ram status` at each node; if the
            data is gone, restore a backup (docs/operating/backup.md).

      - alert: RamNoMajority
        expr: >-
          max by (job, shard) (ram_state{state="no-quorum"} or ram_state{exported_state="no-quorum"})
          - max by (job, shard) (ram_state{state="ok"} or ram_state{exported_state="ok"}) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          health_codes: no-quorum
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} has no quorum: reads and writes fail"
          description: >-
            Bring the network or the paused machines back. If nodes were killed, see
            docs/operating/recover.md before you start anything.

      - alert: RamNoNodeServes
        expr: >-
          max by (job, shard) (ram_state{state=~"ok|no-quorum"}
          or ram_state{exported_state=~"ok|no-quorum"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          health_codes: loading,joining
          summary: "No node of {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} serves: all are loading or joining"
          description: "`ram status` says what each waits for."

      # Not for a cluster that is meant to have one node: one voter, and one target.
      - alert: RamNoneMayFail
        expr: >-
          ((sum by (job, shard) (ram_member_up{ram_role="voter"})
          - floor(count by (job, shard) (ram_member_up{ram_role="voter"}) / 2) - 1)
          and (count by (job, shard) (ram_member_up{ram_role="voter"}) > 1
          or count by (job, shard) (up) > 1
          or count by (job, shard) (max by (job, shard, instance) (last_over_time(ram_info[1d]))
          and on (job, instance) up) > 1)) < 1
        for: 2m
        labels: {severity: critical}
        annotations:
          health_codes: voter-unreachable,few-voters,no-spare-voter
          summary: "If {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} loses one more voter, it loses its quorum"
          description: "Bring the unreachable voter back, or start a node in its place."

      # Reasons for the health `degraded` that last.
      - alert: RamVoterUnreachable
        expr: >-
          max by (job, shard) (ram_unreachable_voters
          and on (job, instance) (ram_state{state="ok"} or ram_state{exported_state="ok"}) == 1) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          health_codes: voter-unreachable
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} is degraded: {{ $value }} of its voters are unreachable"
          description: "`ram status` at any node names them. Restart them, or repair the network."

      - alert: RamMemberImpaired
        expr: >-
          max by (job, shard) (ram_impairments
          unless on (job, instance) ram_health_code{code=~"shard-new|shard-unserved"} == 1) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          health_codes: member-impaired,disk-full,disk-slow,not-durable
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} is degraded: a node, link or disk works only in part"
          description: "`ram status` names it. See also docs/concepts/failure-modes.md."

      - alert: RamMemoryFull
        expr: max by (job, shard) (ram_memory_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          health_codes: memory-full
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} is degraded: memory is full, and writes are refused"
          description: "Delete keys, or raise the memory limit (docs/operating/plan.md). `ram status` names the largest tables."

      - alert: RamDiskFull
        expr: (ram_disk_state{state="full"} or ram_disk_state{exported_state="full"}) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          health_codes: disk-full
          summary: "The disk of {{ $labels.instance }} is full"
          description: "Delete keys, or free some space. Writes fail if most disks are full."

      # By health code (docs/operating/monitor.md#health-codes).
      - alert: RamCopy
        expr: max by (job, shard, instance) (ram_health_code{code="copy"}) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          health_codes: copy
          summary: "The data directory of {{ $labels.instance }} is a copy of a node that runs elsewhere"
          description: "Stop the copy. If it is the original, stop the other node and restart this one."

      - alert: RamWrongCluster
        expr: max by (job, shard, instance) (ram_health_code{code="wrong-cluster"}) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          health_codes: wrong-cluster
          summary: "{{ $labels.instance }} does not serve: its --join leads to another cluster, or its leader lacks committed writes"
          description: "Run ram status there. Correct --join, or choose the data to keep, and empty the data directories of the other side."

      - alert: RamShardUnserved
        expr: max by (job, shard) (ram_health_code{code="shard-unserved"}) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          health_codes: shard-unserved
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} is a shard in doubt, and serves no keys"
          description: "Run `ram shard repair` (docs/operating/shards.md)."

      - alert: RamOtherCluster
        expr: max by (job, shard) (ram_health_code{code="other-cluster"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          health_codes: other-cluster
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} has met another cluster: clients may see two stores"
          description: "`ram status` names it. See docs/operating/recover.md#two-clusters."

      # A node that is cut off from its own shard says nothing about the others.
      - alert: RamShardSilent
        expr: >-
          max by (job, shard) (ram_health_code{code="shard-silent"}
          unless on (job, instance) ram_health_code{code="no-quorum"} == 1) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          health_codes: shard-silent
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} does not hear another shard: some slots may be unavailable"
          description: "`ram status` names that shard, and says what to do."

      - alert: RamShardRival
        expr: max by (job, shard) (ram_health_code{code="shard-rival"}) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          health_codes: shard-rival
          summary: "Another deployment claims {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }}: two shards may serve the same slots"
          description: "`ram shard status` names the caller. Stop the wrong side (docs/operating/shards.md)."

      - alert: RamShardDiffers
        expr: max by (job, shard) (ram_health_code{code="shard-differs"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          health_codes: shard-differs
          summary: "The users, functions or settings of {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} differ from another shard's"
          description: "`ram shard status` names them, and `ram shard sync` makes them equal."

      - alert: RamShardNew
        expr: max by (job, shard) (ram_health_code{code="shard-new"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          health_codes: shard-new
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} is a shard without slots"
          description: "Run `ram shard init` if it is new, or else `ram shard repair`."

      - alert: RamDiskSlow
        expr: max by (job, shard) (ram_health_code{code="disk-slow"}) == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          health_codes: disk-slow
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} is degraded: the disk of a voter hangs"
          description: "`ram status` names the voter. Check its disk."

      - alert: RamFewVoters
        expr: max by (job, shard) (ram_health_code{code="few-voters"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          health_codes: few-voters
          summary: "{{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} has fewer than three voters"
          description: "Start the missing nodes, or correct --join and --expect."

      - alert: RamDiskLow
        expr: max by (job, shard, instance) (ram_health_code{code="disk-low"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          health_codes: disk-low
          summary: "The disk of {{ $labels.instance }} has no room for the next snapshot"
          description: "Free some space, or enlarge the file system."

      - alert: RamNoJoin
        expr: max by (job, shard, instance) (ram_health_code{code="no-join"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          health_codes: no-join
          summary: "{{ $labels.instance }} is a member of a cluster, but has no --join"
          description: "Add the list that `ram status` gives, before the next restart."

      - alert: RamSameName
        expr: max by (job, shard) (ram_health_code{code="same-name"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          health_codes: same-name
          summary: "Two nodes of {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} have the same name"
          description: "Give one of them another --name."

      - alert: RamOptionsIgnored
        expr: max by (job, shard, instance) (ram_health_code{code="options-ignored"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          health_codes: options-ignored
          summary: "{{ $labels.instance }} ignores some of its options"
          description: "`ram status` names them, and says how to apply them."

      - alert: RamReloadFailed
        expr: max by (job, shard, instance) (ram_health_code{code="reload-failed"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          health_codes: reload-failed
          summary: "{{ $labels.instance }} could not reload a file, so its next start would fail"
          description: "`ram status` names the file. Correct it."

      - alert: RamLimitTooLow
        expr: max by (job, shard, instance) (ram_health_code{code="limit-too-low"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          health_codes: limit-too-low
          summary: "The --max-memory of {{ $labels.instance }} is below the size of the data"
          description: "`ram status` says how to raise or apply it."

      - alert: RamOptionsDiffer
        expr: max by (job, shard) (ram_health_code{code="options-differ"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          health_codes: options-differ
          summary: "The nodes of {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} differ in an option that must be the same"
          description: "`ram status` names it."

      - alert: RamMigrationStalled
        expr: max by (job, shard) (ram_health_code{code="migration-stalled"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          health_codes: migration-stalled
          summary: "The live migration into {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} has lost its loader or its source"
          description: "The copy ages. Run `ram load --follow` again."

      - alert: RamFilesDamaged
        expr: increase(ram_disk_damaged_files_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          health_codes: files-damaged
          summary: "{{ $labels.instance }} found files of its data directory deleted or damaged"
          description: "It has saved its data again. Its log names the files; find the cause."

      - alert: RamNotDurable
        expr: >-
          min by (job, shard) (ram_disk_state{state="off"} or ram_disk_state{exported_state="off"})
          + max by (job, shard) (ram_durable) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          health_codes: not-durable
          summary: "A node of {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }} has --data-dir, but the cluster is not durable"
          description: >-
            A power loss would lose data. `ram status` shows each member's disk
            (docs/operating/plan.md).

      - alert: RamNodeNotServing
        expr: (ram_state{state="ok"} or ram_state{exported_state="ok"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          health_codes: loading,joining,no-quorum,leaving
          summary: "{{ $labels.instance }} has not served for five minutes"
          description: "`ram status` says what it waits for."

      # A cache is full as a rule.
      - alert: RamMemoryNearlyFull
        expr: >-
          (ram_memory_bytes / ram_memory_max_bytes
          and on (job, instance) (ram_health_code{code="memory-low"} == 1
          or ram_memory_full == 1)) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          health_codes: memory-low,memory-full
          summary: "The data takes {{ $value | humanizePercentage }} of the memory limit"
          description: >-
            At 100 % writes are refused (OOM). Delete keys, or raise the limit; the lowest
            --max-memory of all nodes counts.

      # The leader's note decides. In a busy fleet, short waits add up for healthy members too, and
      # many slow members can each stay below the threshold.
      - alert: RamWritesWait
        expr: >-
          ((rate(ram_member_delayed_seconds_total[5m]) > 0.05
          or on (job, instance) rate(ram_delayed_seconds_total[5m]))
          and on (job, instance) ram_health_code{code="writes-delayed"} == 1) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          health_codes: writes-delayed
          summary: "Writes wait for {{ or $labels.exported_member $labels.member `several members` }}, {{ $value | humanizePercentage }} of the time"
          description: "`ram status` at the leader names the members that are slow or far away, and says what to do."

      # These two have no health code. `ram status` shows them in its rows `writes` and `clock`.
      - alert: RamReservationsDelayWrites
        expr: max by (job, shard) (rate(ram_reserved_seconds_total[5m])) > 0.05
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Reservations hold back the writes of {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }}, {{ $value | humanizePercentage }} of the time"
          description: >-
            A slow script or transaction keeps conflicting on a busy key. `ram status` names its
            node, and SLOWLOG GET there names the key (docs/operating/monitor.md).

      - alert: RamClockDistrusted
        expr: max by (job, shard, instance) (ram_clock_distrusted) == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} distrusts its clock: it has no read lease, and refuses locks"
          description: "Its log says what the clock did. Correct the clock, and restart the node."

      # A restart transfers the leadership, which does not count.
      # increase() extrapolates, so three elections can appear as a little more.
      - alert: RamManyElections
        expr: increase(ram_unplanned_elections_total[15m]) > 3.5
        labels: {severity: warning}
        annotations:
          health_codes: many-elections
          summary: "{{ $labels.instance }} saw {{ $value | printf \"%.0f\" }} unplanned elections in a quarter of an hour"
          description: "Leaders crash or stall, or the network is slower than --failover-after allows for."

      - alert: RamCertificateEnds
        expr: ram_certificate_expiring == 1
        labels: {severity: warning}
        annotations:
          health_codes: certificate-expiring,certificate-expired
          summary: "The certificate of {{ $labels.instance }} or its CA expires soon, or has expired"
          description: "`ram status` says which file to replace; the node reloads it without a restart."

      - alert: RamClientsRefused
        expr: increase(ram_connections_rejected_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          health_codes: clients-refused
          summary: "{{ $labels.instance }} has refused clients: it is at its connection limit"
          description: >-
            From its own machine, close some with CLIENT KILL, or raise the limit with
            CONFIG SET maxclients.

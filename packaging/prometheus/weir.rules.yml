# SPDX-License-Identifier: Apache-2.0
# Alerts on Weir's metrics. Add this file to `rule_files`. The scrape job must be named weir, as on the manual's metrics page.
groups:
  - name: weir
    rules:
      - alert: WeirDown
        expr: up{job="weir"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Weir does not respond on {{ $labels.instance }}"
          description: "The data path keeps forwarding, but targets are not health-checked. See journalctl -u weir for the cause."

      - alert: WeirAllTargetsFailed
        expr: max by (instance, proxy_name) (lb_backend_health) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No target of {{ $labels.proxy_name }} is healthy"
          description: "weir health {{ $labels.proxy_name }} shows the results of the health checks."

      - alert: WeirTargetFailed
        expr: lb_backend_health == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target_ip }}:{{ $labels.target_port }} of {{ $labels.proxy_name }} is unhealthy"
          description: "The target gets no new connections. See weir health {{ $labels.proxy_name }} for the cause."

      - alert: WeirCircuitOpen
        expr: lb_circuit_breaker_state == 2
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The circuit breaker of {{ $labels.target_ip }}:{{ $labels.target_port }} in {{ $labels.proxy_name }} is open"
          description: "Too many connections to the target failed. weir status shows the circuit breaker's state."

      - alert: WeirNameUnresolved
        expr: lb_dns_resolution_status == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.hostname }} does not resolve"
          description: "The last known addresses are used until the name resolves again."

      - alert: WeirTableNearlyFull
        expr: lb_table_entries{table="flows"} / lb_table_capacity{table="flows"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The connection table of {{ $labels.instance }} is nearly full"
          description: "Raise :max-connections and restart Weir. Connections survive the restart."

      - alert: WeirTableFull
        expr: rate(lb_verdicts_total{reason=~"table_full|no_room"}[5m]) > 0 or on (instance) lb_outages{kind="table_full"} > 0
        labels: {severity: critical}
        annotations:
          summary: "The connection table of {{ $labels.instance }} is full"
          description: "New connections can be evicted or refused, or connections of peers have no replica here. Raise :max-connections and restart Weir."

      - alert: WeirReloadFailed
        expr: lb_config_last_reload_successful == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} failed to reload its configuration"
          description: "The previous configuration stays active. weir check shows the error."

      - alert: WeirNotAttached
        expr: sum by (instance, interface) (lb_xdp_mode) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Weir is not attached to {{ $labels.interface }} on {{ $labels.instance }}"
          description: "Traffic that arrives on this interface is not balanced. See weir status for the cause."

      - alert: WeirNoMaster
        expr: sum by (exported_instance) (lb_vip_role{role="master"}) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "No node has the VIPs of {{ $labels.exported_instance }}"
          description: "See journalctl -u keepalived on the nodes for the cause."

      - alert: WeirTwoMasters
        expr: sum by (exported_instance) (lb_vip_role{role="master"}) > 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Several nodes have the VIPs of {{ $labels.exported_instance }}"
          description: "VRRP (IP protocol 112) does not pass between the nodes."

      - alert: WeirPeerMissing
        expr: >-
          sum without (state) (lb_cluster_nodes_total{state=~"dead|suspected"}) > 0
          or sum without (kind) (lb_outages{kind="peer_dead"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is missing {{ $value }} of its peers"
          description: "weir status and weir cluster nodes list the missing peers."

      - alert: WeirNotInSync
        expr: lb_cluster_in_sync == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not in sync with its peers"
          description: "weir cluster shows what the node is waiting for."

      - alert: WeirConnectionsUnprotected
        expr: lb_unprotected_connections > 100
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connections would be lost if {{ $labels.instance }} failed"
          description: "These connections are not replicated to any peer. weir cluster shows the replication lag."

      - alert: WeirPeerRefused
        expr: increase(lb_cluster_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused a peer: {{ $labels.reason }}"
          description: "The manual's page on high availability explains each reason."

      - alert: WeirEventsLost
        expr: increase(lb_events_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost connection events"
          description: "Lines are missing from the access log, and connections are replicated late."

      - alert: WeirVipMissing
        expr: lb_outages{kind="vip_missing"} > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "A VIP is missing on {{ $labels.instance }}"
          description: "Clients cannot reach the VIP. weir status shows the VIP and how to fix the problem."

      - alert: WeirAddressHookFailed
        expr: lb_outages{kind="address_hook_failed"} > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The address hook of {{ $labels.instance }} fails"
          description: "The VIPs may not be routed to the master. weir status shows the hook's output."

      - alert: WeirNoTarget
        expr: lb_outages{kind="no_target"} > 0 unless on (instance) max by (instance, proxy_name) (lb_backend_health) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a target group without an available target"
          description: "Every target of the group is unhealthy, is drained or has an open circuit breaker. weir status shows the group."

      - alert: WeirSourcePortsNearlyOut
        expr: >
          sum by (instance, target_ip, target_port) (lb_source_ports_used)
          > 0.8 * max by (instance, target_ip, target_port) (lb_source_ports_limit)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has few source ports left for {{ $labels.target_ip }}:{{ $labels.target_port }}"
          description: "Add an address to :source-addresses."

      - alert: WeirNoSourcePort
        expr: lb_outages{kind="no_source_port"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses connections for lack of source ports"
          description: "Add an address to :source-addresses. weir status names the target."

      - alert: WeirConnectionsFail
        expr: lb_outages{kind="connections_fail"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "All connections of a proxy on {{ $labels.instance }} fail"
          description: "The servers refuse the connections or do not answer. weir status names the proxy and the likely cause."

      - alert: WeirProgramRefused
        expr: lb_outages{kind="program_refused"} > 0
        labels: {severity: critical}
        annotations:
          summary: "The kernel of {{ $labels.instance }} refuses the program for SNI routes"
          description: "Proxies with SNI routes accept no connections. weir status shows these proxies and how to fix the problem."

      - alert: WeirForwardingOff
        expr: lb_outages{kind="forwarding_off"} > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "IP forwarding is disabled on {{ $labels.instance }}"
          description: "weir status names the kernel setting."

      - alert: WeirTrafficOnBackup
        expr: lb_outages{kind="traffic_on_backup"} > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The backup {{ $labels.instance }} carries traffic of a VIP"
          description: "That traffic would stop if the backup failed. weir doctor checks keepalived's announcements."

      - alert: WeirBgpDown
        expr: lb_outages{kind="bgp_down"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not announce its VIPs to a BGP router"
          description: "The other nodes carry this node's share of the traffic. See weir status for the cause."

      - alert: WeirStandby
        expr: lb_outages{kind="standby"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is still in standby"
          description: "The node cannot take over from another node until you run weir standby --off."

      - alert: WeirConfigDiffers
        expr: lb_outages{kind="config_differs"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The configuration of {{ $labels.instance }} differs from a peer's"
          description: "A failover would change the service. weir cluster diff shows the differences."

      - alert: WeirDiscoveryFailed
        expr: lb_outages{kind="discovery_failed"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read a source of targets"
          description: "The previous targets stay in use. weir status names the file or the SRV name, and the cause."

      - alert: WeirTargetsDiffer
        expr: lb_outages{kind="targets_differ"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} and a peer discover different targets"
          description: "A failover would change the service. Compare weir status on both nodes."

      - alert: WeirConfigUnsaved
        expr: lb_outages{kind="config_unsaved"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has changes that are not saved in its configuration file"
          description: "The next reload or restart discards the changes. weir cluster diff shows them."

      - alert: WeirRevisionRefused
        expr: lb_outages{kind="revision_refused"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot apply the newest revision"
          description: "The node runs an earlier revision. See weir status for the cause."

      - alert: WeirRevisionFork
        expr: lb_outages{kind="revision_fork"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a configuration change that was lost after a cluster split"
          description: "See weir history, then run weir confirm or weir rollback."

      - alert: WeirRevisionUnconfirmed
        expr: lb_outages{kind="revision_unconfirmed"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs an unconfirmed revision that will be rolled back automatically"
          description: "Run weir confirm to keep the revision."

      - alert: WeirRoleUnknown
        expr: lb_outages{kind="role_unknown"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} receives no VRRP state from keepalived"
          description: "Until this is fixed, the alerts on masters and VIPs do not work. See weir status for the cause."

      - alert: WeirHealthDisputed
        expr: lb_outages{kind="health_disputed"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} and a peer disagree about a target's health"
          description: "One of the nodes may be unable to reach the target after a failover. weir status shows the peer and the target."

      - alert: WeirStateNotStored
        expr: lb_outages{kind="state_not_stored"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot store its state"
          description: "A restart would undo drains and forced health states. See weir status for the cause."

      - alert: WeirAccessLogLoss
        expr: lb_outages{kind="access_log_loss"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is dropping access log lines"
          description: "The disk is full or too slow. See weir status for the cause."

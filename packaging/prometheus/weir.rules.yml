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
          summary: "Weir does not answer on {{ $labels.instance }}"
          description: "The data path forwards on without it, but targets are not checked. journalctl -u weir says why."

      - alert: WeirAllTargetsFailed
        expr: max by (instance, proxy_name) (lb_backend_health) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No target of {{ $labels.proxy_name }} is healthy"
          description: "weir health {{ $labels.proxy_name }} shows what the checks say."

      - alert: WeirTargetFailed
        expr: lb_backend_health == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target_ip }}:{{ $labels.target_port }} of {{ $labels.proxy_name }} is unhealthy"
          description: "It gets no new connections. weir health {{ $labels.proxy_name }} says why."

      - alert: WeirCircuitOpen
        expr: lb_circuit_breaker_state == 2
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target_ip }}:{{ $labels.target_port }} of {{ $labels.proxy_name }} is cut off"
          description: "Too many of its connections failed. weir status shows the circuit."

      - alert: WeirNameUnresolved
        expr: lb_dns_resolution_status == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.hostname }} has no address"
          description: "Its last addresses are used until a DNS server knows it again."

      - alert: WeirTableNearlyFull
        expr: lb_table_entries{table="flows"} / lb_table_capacity{table="flows"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has room for few more connections"
          description: "Set :max-connections higher and restart; connections live through it."

      - alert: WeirTableFull
        expr: rate(lb_verdicts_total{reason=~"table_full|no_room"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The connection table of {{ $labels.instance }} is full"
          description: "New connections give way to others, or are refused. Set :max-connections higher and restart."

      - alert: WeirReloadFailed
        expr: lb_config_last_reload_successful == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused its configuration"
          description: "The one before stays in force. weir check says what is wrong."

      - alert: WeirNotAttached
        expr: sum by (instance, interface) (lb_xdp_mode) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Weir is not attached to {{ $labels.interface }} on {{ $labels.instance }}"
          description: "What comes in there is not balanced. weir status says why."

      - alert: WeirNoMaster
        expr: sum by (exported_instance) (lb_vip_role{role="master"}) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "No node has the VIPs of {{ $labels.exported_instance }}"
          description: "journalctl -u keepalived on the nodes says why."

      - alert: WeirTwoMasters
        expr: sum by (exported_instance) (lb_vip_role{role="master"}) > 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Several nodes have the VIPs of {{ $labels.exported_instance }}"
          description: "VRRP (IP protocol 112) does not pass between them."

      - alert: WeirPeerMissing
        expr: >-
          sum without (state) (lb_cluster_nodes_total{state=~"dead|suspected"}) > 0
          or sum without (kind) (lb_outages{kind="peer_dead"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} misses {{ $value }} of its peers"
          description: "weir status and weir cluster nodes name them."

      - alert: WeirNotInSync
        expr: lb_cluster_in_sync == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not know all that its peers know"
          description: "weir cluster says what it waits for."

      - alert: WeirConnectionsUnprotected
        expr: lb_unprotected_connections > 100
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connections would die with {{ $labels.instance }}"
          description: "No peer holds them. weir cluster says how late peers are."

      - alert: WeirPeerRefused
        expr: increase(lb_cluster_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused a peer: {{ $labels.reason }}"
          description: "The manual's page on high availability says what each reason means."

      - alert: WeirEventsLost
        expr: increase(lb_events_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost events of connections"
          description: "The access log lacks lines, and peers learn of connections later."

      - alert: WeirVipMissing
        expr: lb_outages{kind="vip_missing"} > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lacks a VIP"
          description: "Clients do not reach it. weir status names it, and says what to do."

      - alert: WeirNoTarget
        expr: lb_outages{kind="no_target"} > 0 unless on (instance) max by (instance, proxy_name) (lb_backend_health) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a group without a target"
          description: "All of its targets have failed, are cut off or are drained. weir status names it."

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

      - alert: WeirProgramRefused
        expr: lb_outages{kind="program_refused"} > 0
        labels: {severity: critical}
        annotations:
          summary: "The kernel of {{ $labels.instance }} refuses the program for SNI routes"
          description: "Proxies with SNI routes accept no connection. weir status names them, and says what to do."

      - alert: WeirForwardingOff
        expr: lb_outages{kind="forwarding_off"} > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Forwarding is switched off on {{ $labels.instance }}"
          description: "weir status names the kernel setting."

      - alert: WeirTrafficOnBackup
        expr: lb_outages{kind="traffic_on_backup"} > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The backup {{ $labels.instance }} carries traffic of a VIP"
          description: "That traffic would stop with it. weir doctor checks keepalived's announcements."

      - alert: WeirBgpDown
        expr: lb_outages{kind="bgp_down"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A router is not told of the VIPs of {{ $labels.instance }}"
          description: "The other nodes carry its share. weir status says why."

      - alert: WeirStandby
        expr: lb_outages{kind="standby"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is still in standby"
          description: "It protects no other node until weir standby --off."

      - alert: WeirConfigDiffers
        expr: lb_outages{kind="config_differs"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} serves something else than a peer"
          description: "A failover would change the service. weir cluster diff says where."

      - alert: WeirConfigUnsaved
        expr: lb_outages{kind="config_unsaved"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has changes that are not in its file"
          description: "The next reload or start undoes them. weir cluster diff says which."

      - alert: WeirRevisionRefused
        expr: lb_outages{kind="revision_refused"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot take the newest revision"
          description: "It serves an earlier one. weir status says why."

      - alert: WeirRevisionFork
        expr: lb_outages{kind="revision_fork"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a change that a split has left aside"
          description: "See weir history, then run weir confirm or weir rollback."

      - alert: WeirRevisionUnconfirmed
        expr: lb_outages{kind="revision_unconfirmed"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs a revision that will take itself back"
          description: "weir confirm keeps it."

      - alert: WeirRoleUnknown
        expr: lb_outages{kind="role_unknown"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear keepalived"
          description: "The alerts on masters and VIPs are blind meanwhile. weir status says why."

      - alert: WeirHealthDisputed
        expr: lb_outages{kind="health_disputed"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} and a peer disagree about a target"
          description: "One of them may not reach it after a failover. weir status names both."

      - alert: WeirStateNotStored
        expr: lb_outages{kind="state_not_stored"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot store its state"
          description: "A restart would undo drains and forced health. weir status says why."

      - alert: WeirAccessLogLoss
        expr: lb_outages{kind="access_log_loss"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses lines of its access log"
          description: "The disk is full or too slow. weir status says which."

# Every alert fires in the first test. No alert fires in the second test, whose node is healthy.
rule_files: [weir.rules.yml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - {series: 'up{job="weir", instance="a"}', values: '0x60'}
      - {series: 'lb_backend_health{instance="b", proxy_name="web", target_ip="10.0.0.1", target_port="80"}', values: '0x60'}
      - {series: 'lb_circuit_breaker_state{instance="b", proxy_name="web", target_ip="10.0.0.1", target_port="80"}', values: '2x60'}
      - {series: 'lb_dns_resolution_status{instance="b", proxy_name="web", hostname="web.test"}', values: '0x60'}
      - {series: 'lb_table_entries{instance="b", table="flows"}', values: '90x60'}
      - {series: 'lb_table_capacity{instance="b", table="flows"}', values: '100x60'}
      - {series: 'lb_verdicts_total{instance="b", verdict="dropped", reason="no_room"}', values: '0+1x60'}
      - {series: 'lb_config_last_reload_successful{instance="b"}', values: '0x60'}
      - {series: 'lb_xdp_mode{instance="b", interface="eth0", mode="native"}', values: '0x60'}
      - {series: 'lb_xdp_mode{instance="b", interface="eth0", mode="tc"}', values: '0x60'}
      - {series: 'lb_vip_role{instance="b", exported_instance="clients", role="master"}', values: '0x60'}
      - {series: 'lb_vip_role{instance="b", exported_instance="backends", role="master"}', values: '1x60'}
      - {series: 'lb_vip_role{instance="c", exported_instance="backends", role="master"}', values: '1x60'}
      - {series: 'lb_cluster_nodes_total{instance="b", state="dead"}', values: '1x60'}
      - {series: 'lb_cluster_in_sync{instance="b"}', values: '0x60'}
      - {series: 'lb_unprotected_connections{instance="b"}', values: '5000x60'}
      - {series: 'lb_cluster_refused_total{instance="b", reason="wrong_key"}', values: '0+1x60'}
      - {series: 'lb_events_lost_total{instance="b"}', values: '0+1x60'}
      - {series: 'lb_outages{instance="b", kind="vip_missing"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="address_hook_failed"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="forwarding_off"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="traffic_on_backup"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="role_unknown"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="health_disputed"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="state_not_stored"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="access_log_loss"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="bgp_down"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="standby"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="config_differs"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="config_unsaved"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="discovery_failed"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="targets_differ"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="revision_refused"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="revision_fork"}', values: '1x60'}
      - {series: 'lb_outages{instance="b", kind="revision_unconfirmed"}', values: '1x60'}
      - {series: 'lb_outages{instance="c", kind="peer_dead"}', values: '1x60'}
      - {series: 'lb_outages{instance="c", kind="program_refused"}', values: '1x60'}
      - {series: 'lb_outages{instance="c", kind="no_source_port"}', values: '1x60'}
      - {series: 'lb_outages{instance="c", kind="connections_fail"}', values: '1x60'}
      - {series: 'lb_source_ports_used{instance="c", proxy_name="web", target_ip="10.0.0.1", target_port="80"}', values: '30000x60'}
      - {series: 'lb_source_ports_limit{instance="c", proxy_name="web", target_ip="10.0.0.1", target_port="80"}', values: '36280x60'}
      - {series: 'lb_outages{instance="c", kind="no_target"}', values: '1x60'}
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="WeirAccessLogLoss"}', value: 1}
          - {labels: '{alertname="WeirAddressHookFailed"}', value: 1}
          - {labels: '{alertname="WeirAllTargetsFailed"}', value: 1}
          - {labels: '{alertname="WeirBgpDown"}', value: 1}
          - {labels: '{alertname="WeirStandby"}', value: 1}
          - {labels: '{alertname="WeirConfigDiffers"}', value: 1}
          - {labels: '{alertname="WeirConfigUnsaved"}', value: 1}
          - {labels: '{alertname="WeirDiscoveryFailed"}', value: 1}
          - {labels: '{alertname="WeirTargetsDiffer"}', value: 1}
          - {labels: '{alertname="WeirRevisionRefused"}', value: 1}
          - {labels: '{alertname="WeirRevisionFork"}', value: 1}
          - {labels: '{alertname="WeirRevisionUnconfirmed"}', value: 1}
          - {labels: '{alertname="WeirCircuitOpen"}', value: 1}
          - {labels: '{alertname="WeirConnectionsUnprotected"}', value: 1}
          - {labels: '{alertname="WeirDown"}', value: 1}
          - {labels: '{alertname="WeirEventsLost"}', value: 1}
          - {labels: '{alertname="WeirForwardingOff"}', value: 1}
          - {labels: '{alertname="WeirHealthDisputed"}', value: 1}
          - {labels: '{alertname="WeirNameUnresolved"}', value: 1}
          - {labels: '{alertname="WeirNoMaster"}', value: 1}
          - {labels: '{alertname="WeirNoTarget"}', value: 1}
          - {labels: '{alertname="WeirNotAttached"}', value: 1}
          - {labels: '{alertname="WeirNotInSync"}', value: 1}
          - {labels: '{alertname="WeirPeerMissing"}', value: 1}
          - {labels: '{alertname="WeirProgramRefused"}', value: 1}
          - {labels: '{alertname="WeirPeerRefused"}', value: 1}
          - {labels: '{alertname="WeirReloadFailed"}', value: 1}
          - {labels: '{alertname="WeirRoleUnknown"}', value: 1}
          - {labels: '{alertname="WeirNoSourcePort"}', value: 1}
          - {labels: '{alertname="WeirConnectionsFail"}', value: 1}
          - {labels: '{alertname="WeirSourcePortsNearlyOut"}', value: 1}
          - {labels: '{alertname="WeirStateNotStored"}', value: 1}
          - {labels: '{alertname="WeirTableFull"}', value: 1}
          - {labels: '{alertname="WeirTableNearlyFull"}', value: 1}
          - {labels: '{alertname="WeirTargetFailed"}', value: 1}
          - {labels: '{alertname="WeirTrafficOnBackup"}', value: 1}
          - {labels: '{alertname="WeirTwoMasters"}', value: 1}
          - {labels: '{alertname="WeirVipMissing"}', value: 1}
      - expr: group by (instance) (ALERTS{alertname="WeirPeerMissing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{instance="b"}', value: 1}
          - {labels: '{instance="c"}', value: 1}

  - interval: 30s
    input_series:
      - {series: 'up{job="weir", instance="b"}', values: '1x60'}
      - {series: 'lb_backend_health{instance="b", proxy_name="web", target_ip="10.0.0.1", target_port="80"}', values: '1x60'}
      - {series: 'lb_circuit_breaker_state{instance="b", proxy_name="web", target_ip="10.0.0.1", target_port="80"}', values: '0x60'}
      - {series: 'lb_dns_resolution_status{instance="b", proxy_name="web", hostname="web.test"}', values: '1x60'}
      - {series: 'lb_table_entries{instance="b", table="flows"}', values: '10x60'}
      - {series: 'lb_table_capacity{instance="b", table="flows"}', values: '100x60'}
      - {series: 'lb_verdicts_total{instance="b", verdict="dropped", reason="no_room"}', values: '7x60'}
      - {series: 'lb_config_last_reload_successful{instance="b"}', values: '1x60'}
      - {series: 'lb_xdp_mode{instance="b", interface="eth0", mode="native"}', values: '1x60'}
      - {series: 'lb_xdp_mode{instance="b", interface="eth0", mode="tc"}', values: '0x60'}
      - {series: 'lb_vip_role{instance="b", exported_instance="clients", role="master"}', values: '1x60'}
      - {series: 'lb_vip_role{instance="c", exported_instance="clients", role="master"}', values: '0x60'}
      - {series: 'lb_cluster_nodes_total{instance="b", state="dead"}', values: '0x60'}
      - {series: 'lb_cluster_in_sync{instance="b"}', values: '1x60'}
      - {series: 'lb_unprotected_connections{instance="b"}', values: '3x60'}
      - {series: 'lb_cluster_refused_total{instance="b", reason="wrong_key"}', values: '4x60'}
      - {series: 'lb_events_lost_total{instance="b"}', values: '0x60'}
      - {series: 'lb_outages{instance="b", kind="vip_missing"}', values: '0x60'}
      - {series: 'lb_outages{instance="b", kind="forwarding_off"}', values: '0x60'}
      - {series: 'lb_outages{instance="b", kind="traffic_on_backup"}', values: '0x60'}
      - {series: 'lb_outages{instance="b", kind="role_unknown"}', values: '0x60'}
      - {series: 'lb_outages{instance="b", kind="health_disputed"}', values: '0x60'}
      - {series: 'lb_outages{instance="b", kind="state_not_stored"}', values: '0x60'}
      - {series: 'lb_outages{instance="b", kind="access_log_loss"}', values: '0x60'}
      - {series: 'lb_outages{instance="b", kind="peer_dead"}', values: '0x60'}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples: []

  # A node that has no room for replicas reports the problem table_full, but drops no packets. Each node gets at most one alert.
  - interval: 30s
    input_series:
      - {series: 'lb_outages{instance="problem", kind="table_full"}', values: '1x60'}
      - {series: 'lb_verdicts_total{instance="problem", verdict="dropped", reason="no_room"}', values: '0x60'}
      - {series: 'lb_outages{instance="both", kind="table_full"}', values: '1x60'}
      - {series: 'lb_verdicts_total{instance="both", verdict="dropped", reason="no_room"}', values: '0+1x60'}
      - {series: 'lb_outages{instance="recovered", kind="table_full"}', values: '1x30 0x29'}
      - {series: 'lb_outages{instance="other", kind="vip_missing"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="WeirTableFull", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{instance="problem"}', value: 1}
          - {labels: '{instance="both"}', value: 1}

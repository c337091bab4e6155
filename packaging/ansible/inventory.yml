weir:
  hosts:
    lb-1: {ansible_host: 192.0.2.251}
    lb-2: {ansible_host: 192.0.2.252}
  vars:
    weir_version: 1.0.0
    weir_address: "{{ ansible_host }}"
    weir_setup_options: --mode full-nat --vip 192.0.2.80 --target 192.0.2.21:8080
    weir_config: proxies.edn
    weir_node_settings: ":metrics {:enabled true}"

# SPDX-License-Identifier: Apache-2.0
---
# meta/argument_specs.yml describes all variables.
weir_package_dir: "{{ playbook_dir }}"
weir_interface: ""
weir_config: ""
weir_node_settings: ""
weir_wait_seconds: 120

# SPDX-License-Identifier: Apache-2.0
---
- name: Record the setup options
  ansible.builtin.copy:
    content: "{{ weir_setup_options }}"
    dest: "{{ weir_options_file }}"
    mode: "0644"

- name: Write the node's own settings
  ansible.builtin.blockinfile:
    path: /etc/weir/weir.edn
    block: "{{ weir_node_settings }}"
    marker: "  ;; {mark} weir_node_settings, managed by Ansible"
    insertbefore: '^\s*:admin-api '
    validate: weir check %s

# Comparing the file with the running node, instead of notifying a handler, also completes a run that was interrupted.
- name: Compare the file with the running node
  ansible.builtin.command: weir check --diff --json
  register: weir_pending
  check_mode: false
  changed_when: false
  when: weir_in_cluster

- name: Start, restart or reload Weir
  vars:
    changes: "{{ (weir_pending.stdout | from_json).changes if weir_in_cluster else [] }}"
  ansible.builtin.systemd:
    name: weir
    enabled: true
    state: "{{ 'restarted' if not weir_in_cluster or changes | selectattr('needs-restart') | list else 'reloaded' if changes else 'started' }}"

- name: Start keepalived
  ansible.builtin.systemd:
    name: keepalived
    enabled: true
    state: "{{ 'started' if weir_is_set_up else 'restarted' }}"

# SPDX-License-Identifier: Apache-2.0
---
- name: Wait until the node is ready
  ansible.builtin.command: weir ready
  register: weir_ready
  changed_when: false
  until: weir_ready.rc == 0
  retries: "{{ weir_retries }}"
  delay: 2

# A node stays ready across a restart, and "weir cluster sync" succeeds on a node that has not found its peer yet.
- name: Wait until the node has found its peer
  ansible.builtin.command: weir cluster nodes --json
  register: weir_members
  changed_when: false
  until: weir_members.rc == 0 and (weir_members.stdout | from_json).values() | rejectattr('self') | selectattr('in-sync') | list != []
  retries: "{{ weir_retries }}"
  delay: 2
  when: hostvars[weir_peer].weir_in_cluster

- name: Wait until both nodes have the same connections
  ansible.builtin.command: weir cluster sync
  register: weir_sync
  changed_when: false
  until: weir_sync.rc == 0
  retries: "{{ weir_wait_seconds | int // 20 + 1 }}" # each attempt waits up to 20 s
  delay: 2
  when: hostvars[weir_peer].weir_in_cluster

- name: Record that the node runs
  ansible.builtin.set_fact:
    weir_is_set_up: true
    weir_in_cluster: true

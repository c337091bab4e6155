# SPDX-License-Identifier: Apache-2.0
---
# Runs on one node. Both nodes apply the revision, or neither does.
- name: Predict the first configuration
  ansible.builtin.debug:
    msg: apply {{ weir_config }}, which only a running node can validate
  changed_when: true
  when: not weir_in_cluster

# --restore accepts a file that was saved with "weir history current", whatever has changed since.
- name: Apply the configuration as one revision
  ansible.builtin.command:
    cmd: weir apply --json --restore {{ '--dry-run' if ansible_check_mode else '--yes' }} /dev/stdin
    stdin: "{{ lookup('ansible.builtin.template', weir_config, convert_data=false) }}"
  register: weir_revision
  check_mode: false
  changed_when: weir_revision.rc == 0 and (weir_revision.stdout | from_json).changed
  when: weir_in_cluster

- name: Show the changes of the revision
  ansible.builtin.debug:
    msg: "{{ (weir_revision.stdout | from_json).changes }}"
  when: ansible_diff_mode and weir_in_cluster and (weir_revision.stdout | from_json).changed

# SPDX-License-Identifier: Apache-2.0
---
- name: Manage the pair, and stop at the first failure
  any_errors_fatal: true
  block:
    - name: Inspect both nodes
      ansible.builtin.import_tasks: inspect.yml

    # A stopped node comes first, so that the role never touches the only working node. A new host needs a running peer to join.
    - name: Rank the nodes as stopped, new, backup or master
      ansible.builtin.set_fact:
        weir_rank: "{{ (4 if weir_is_master else 3) if weir_in_cluster else (1 if weir_is_set_up else 2) }}"
        weir_has_passed: false

    - name: Choose the order of the nodes
      ansible.builtin.set_fact:
        weir_order: "{{ ansible_play_batch | map('extract', hostvars) | sort(attribute='weir_rank') | map(attribute='inventory_hostname') | list }}"

    - name: Update the first node
      ansible.builtin.include_tasks: node.yml
      when: inventory_hostname == weir_order[0]

    # In ansible-core 2.14, any_errors_fatal misses a failure in a block that has an "always" section. A failed node skips this task.
    - name: Record that the node has not failed
      ansible.builtin.set_fact:
        weir_has_passed: true

    - name: Require that the first node was updated
      ansible.builtin.assert:
        that: hostvars[weir_order[0]].weir_has_passed
        fail_msg: "{{ inventory_hostname }} is unchanged, because {{ weir_order[0] }} failed. Fix the error above, and run the playbook again."
        quiet: true

    - name: Update the second node
      ansible.builtin.include_tasks: node.yml
      when: inventory_hostname == weir_order[1]

    # The configuration comes last, because it may need the new version or the new settings on both nodes.
    - name: Configure the proxies
      ansible.builtin.include_tasks: revision.yml
      when: inventory_hostname == weir_order[1] and weir_config != ''

# SPDX-License-Identifier: Apache-2.0
---
# Updates one node. The other node is idle in the meantime.
- name: Predict the steps that check mode cannot run
  ansible.builtin.debug:
    msg: "{{ item.step }}"
  loop:
    - {step: "install {{ weir_format.file }}", needed: "{{ weir_needs_package }}"}
    - {step: "set up the node, and start Weir and keepalived", needed: "{{ not weir_is_set_up }}"}
  loop_control:
    label: "{{ item.step }}"
  changed_when: true
  when: ansible_check_mode and item.needed

- name: Install the package
  ansible.builtin.include_tasks: package.yml
  when: weir_needs_package and not ansible_check_mode

- name: Set up a new pair
  ansible.builtin.command:
    argv: "{{ ['weir', 'setup', '--yes', '--shared', '--peer', hostvars[weir_peer].weir_own_address] + weir_interface_options + weir_setup_options.split() }}"
  changed_when: true
  when: not (weir_is_set_up or hostvars[weir_peer].weir_is_set_up or ansible_check_mode)

- name: Join the peer
  ansible.builtin.include_tasks: join.yml
  when: not weir_is_set_up and hostvars[weir_peer].weir_is_set_up and not ansible_check_mode

- name: Run the services
  ansible.builtin.include_tasks: services.yml
  when: weir_installed != '' and weir_is_set_up or not ansible_check_mode

- name: Wait for the node
  ansible.builtin.include_tasks: wait.yml
  when: not ansible_check_mode

# SPDX-License-Identifier: Apache-2.0
---
# Reads the state of a node, and rejects bad input before either node changes.
- name: Require both nodes
  ansible.builtin.assert:
    that: ansible_play_batch | length == 2
    fail_msg: >-
      The role needs exactly two reachable hosts, but has {{ ansible_play_batch | join(', ') }}.
      Run one play for each pair, without "serial" or --limit.
    quiet: true

- name: Require a supported system
  ansible.builtin.assert:
    that: ansible_facts.os_family | default('') in weir_formats
    fail_msg: The role needs gathered facts, and a system of the Debian or RedHat family.
    quiet: true

- name: Query the installed package
  ansible.builtin.command:
    argv: "{{ weir_format.query }}"
  register: weir_query
  check_mode: false
  changed_when: false
  failed_when: false

- name: Look for the keyring, a failed upgrade and the recorded setup options
  ansible.builtin.stat:
    path: "{{ item }}"
    get_checksum: "{{ item == weir_options_file }}"
  loop: [/etc/weir/keyring, /usr/lib/weir-previous, "{{ weir_options_file }}"]
  register: weir_files

- name: Query the running node
  ansible.builtin.command: weir {{ item }} --json
  loop: [cluster, status]
  register: weir_answers
  check_mode: false
  changed_when: false
  failed_when: false

- name: Record the node's state
  vars:
    cluster: "{{ weir_answers.results[0].stdout | from_json if weir_answers.results[0].rc == 0 else {} }}"
    status: "{{ weir_answers.results[1].stdout | from_json if weir_answers.results[1].rc == 0 else {} }}"
    package: "{{ weir_query.stdout.split() if weir_query.rc == 0 else [] }}"
  ansible.builtin.set_fact:
    weir_own_address: "{{ weir_address }}" # the peer cannot read role or play variables through hostvars
    weir_installed: "{{ package[1] if package[:1] == ['installed'] else '' }}"
    weir_is_set_up: "{{ weir_files.results[0].stat.exists }}"
    weir_upgrade_failed: "{{ weir_files.results[1].stat.exists }}"
    weir_in_cluster: "{{ cluster.status | default('disabled') != 'disabled' }}"
    weir_is_master: "{{ 'master' in status.node.vips | default([]) | map(attribute='role') }}"

- name: Decide whether to install the package
  ansible.builtin.set_fact:
    weir_needs_package: "{{ weir_installed != weir_version or weir_upgrade_failed or not weir_is_set_up }}"

- name: Require the package file
  ansible.builtin.assert:
    that: weir_package is file
    fail_msg: "{{ weir_package }} does not exist on the control node. Check weir_version and weir_package_dir."
    quiet: true
  when: weir_needs_package

- name: Refuse a downgrade
  ansible.builtin.assert:
    that: weir_version | regex_search('^[0-9.]+') is version(weir_installed | regex_search('^[0-9.]+'), '>=')
    fail_msg: Version {{ weir_installed }} is installed. To go back to {{ weir_version }}, follow "Downgrade" in the manual.
    quiet: true
  when: weir_installed != '' and not weir_upgrade_failed

# Another setup could change the VRRP instances, and both nodes would then be master until the second one had followed.
- name: Refuse changed setup options
  ansible.builtin.assert:
    that: weir_files.results[2].stat.checksum == weir_setup_options | hash('sha1')
    fail_msg: >-
      weir_setup_options differs from {{ weir_options_file }}, but only applies to a new pair. Change proxies and VIPs in weir_config.
      If you have run "weir setup" again by hand, delete that file.
    quiet: true
  when: weir_is_set_up and weir_files.results[2].stat.exists

- name: Require a configuration template that renders
  ansible.builtin.assert:
    that: lookup('ansible.builtin.template', weir_config, convert_data=false) | trim != ''
    fail_msg: "{{ weir_config }} is empty. Write the proxies in it, or unset weir_config."
    quiet: true
  when: weir_config != ''

# SPDX-License-Identifier: Apache-2.0
---
# The package restarts the service without interrupting traffic, and keeps the previous version running if the new one fails.
- name: Create a directory for the package
  ansible.builtin.tempfile:
    state: directory
    prefix: weir-
  register: weir_upload

- name: Install the package from that directory
  block:
    - name: Upload the package
      ansible.builtin.copy:
        src: "{{ weir_package }}"
        dest: "{{ weir_upload.path }}/"
        mode: "0644"

    - name: Refresh the package lists of a new host # noqa: command-instead-of-module (the apt module needs python3-apt)
      ansible.builtin.command: apt-get update --quiet
      changed_when: true
      when: ansible_facts.os_family == 'Debian' and not weir_is_set_up

    # Only a new host gets keepalived, because an upgrade of keepalived would move the VIPs.
    - name: Run the package manager
      ansible.builtin.command:
        argv: "{{ weir_format.install + [weir_upload.path ~ '/' ~ weir_format.file] + ([] if weir_is_set_up else ['keepalived']) }}"
      environment:
        DEBIAN_FRONTEND: noninteractive
        NEEDRESTART_SUSPEND: "1" # Ubuntu would restart other services, such as keepalived
      register: weir_installation
      changed_when: true
  always:
    - name: Delete the uploaded package
      ansible.builtin.file:
        path: "{{ weir_upload.path }}"
        state: absent

# dnf exits with 0 even if the new version did not start.
- name: Look for a failed upgrade
  ansible.builtin.stat:
    path: /usr/lib/weir-previous
  register: weir_previous

- name: Require the new version to run
  ansible.builtin.assert:
    that: not weir_previous.stat.exists
    fail_msg: "The upgrade failed, and the previous version still runs: {{ weir_installation.stdout }} {{ weir_installation.stderr }}"
    quiet: true

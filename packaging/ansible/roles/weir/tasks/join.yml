# SPDX-License-Identifier: Apache-2.0
---
# Joins a new host to its running peer. If the host replaces another one, the peer still lists the old node.
- name: Wait until the peer has no other live node
  ansible.builtin.command: weir cluster nodes --json
  delegate_to: "{{ weir_peer }}"
  register: weir_members
  changed_when: false
  until: >-
    weir_members.rc == 0 and
    (weir_members.stdout | from_json).values() | rejectattr('self') | rejectattr('state', 'in', ['dead', 'left']) | list == []
  retries: "{{ weir_retries }}"
  delay: 2

- name: Forget the replaced node
  ansible.builtin.command:
    argv: [weir, cluster, forget, "{{ item }}"]
  delegate_to: "{{ weir_peer }}"
  loop: "{{ weir_members.stdout | from_json | dict2items | rejectattr('value.self') | map(attribute='key') | list }}"
  changed_when: true

# The token gives access to the cluster's keys. no_log also hides errors, so the last task prints the standard error, which has no token.
- name: Get a join token from the peer
  ansible.builtin.command: weir cluster invite
  delegate_to: "{{ weir_peer }}"
  register: weir_invitation
  no_log: true
  changed_when: weir_invitation.rc == 0
  failed_when: false

- name: Join with the token
  ansible.builtin.command:
    argv: "{{ ['weir', 'setup', '--yes', '--join', hostvars[weir_peer].weir_own_address, '--token-file', '-'] + weir_interface_options }}"
    stdin: "{{ weir_invitation.stdout }}"
  register: weir_join
  no_log: true
  changed_when: weir_join.rc == 0
  until: weir_join.rc != 1 # the handshake can time out on a busy host, which leaves the token valid
  retries: 10
  delay: 2
  ignore_errors: true
  when: weir_invitation.rc == 0

- name: Report a failed join
  ansible.builtin.fail:
    msg: "Cannot join {{ weir_peer }}: {{ weir_join.stderr | default(weir_invitation.stderr) }}"
  when: weir_join.rc | default(1) != 0

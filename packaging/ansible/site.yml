# SPDX-License-Identifier: Apache-2.0
---
# Do not set "serial": the role needs both nodes in one batch, and chooses their order itself.
- name: Install, configure and upgrade a pair of Weir load balancers
  hosts: weir
  become: true
  roles:
    - weir

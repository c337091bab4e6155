# SPDX-License-Identifier: Apache-2.0
---
# Internal variables. Ansible evaluates them at each use, so they follow the facts that the tasks set.
weir_formats:
  Debian:
    file: "weir_{{ weir_version }}_{{ 'arm64' if ansible_facts.architecture == 'aarch64' else 'amd64' }}.deb"
    query: [dpkg-query, --show, --showformat, "${db:Status-Status} ${Version}", weir]
    # Without a terminal, dpkg cannot ask about weir.edn. apt-get also completes an upgrade that failed, which the apt module does not.
    install: [apt-get, install, --yes, --quiet, --allow-downgrades, -o, "Dpkg::Options::=--force-confold", -o, "DPkg::Lock::Timeout=300"]
  RedHat:
    file: "weir-{{ weir_version }}-1.{{ ansible_facts.architecture }}.rpm"
    query: [rpm, --query, --queryformat, "installed %{VERSION}", weir]
    # rpm records a version as installed even if its upgrade failed.
    install: [dnf, --assumeyes, "{{ 'reinstall' if weir_upgrade_failed | default(false) and weir_installed == weir_version else 'install' }}"]
weir_format: "{{ weir_formats[ansible_facts.os_family] }}"
weir_package: "{{ weir_package_dir }}/{{ weir_format.file }}"
weir_peer: "{{ ansible_play_batch | difference([inventory_hostname]) | first }}"
weir_interface_options: "{{ ['--interface', weir_interface] if weir_interface else [] }}"
weir_options_file: /etc/weir/ansible-setup-options
weir_retries: "{{ weir_wait_seconds | int // 2 }}"

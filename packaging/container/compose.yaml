# SPDX-License-Identifier: Apache-2.0
# Runs Weir with Compose. See docs/containers.md.
name: weir
services:
  weir:
    image: localhost/weir:latest
    pull_policy: never
    container_name: weir
    network_mode: host
    restart: unless-stopped
    healthcheck:
      test: [CMD, weir, ready]
      interval: 30s
      start_period: 1m
    volumes:
      # The data path and its records stay on the host, so that connections survive the container.
      - /sys/fs/bpf:/sys/fs/bpf
      - /run/weir:/run/weir
      - /etc/weir:/etc/weir:ro
      - /var/lib/weir:/var/lib/weir
      - /var/log/weir:/var/log/weir
      # Weir changes kernel settings such as IP forwarding here, because a container's /proc/sys is read-only.
      - /proc/sys/net:/host/proc/sys/net
      # In a pair, this lets `weir doctor` check keepalived's configuration. keepalived needs /run/weir when it starts, so also write
      # the line "d /run/weir" to /etc/tmpfiles.d/weir.conf.
      # - /etc/keepalived:/etc/keepalived:ro
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    # NET_RAW is only for ping checks, endpoint probes and `weir doctor`.
    cap_add: [BPF, NET_ADMIN, NET_RAW, PERFMON]
    security_opt:
      - no-new-privileges
      # The default SELinux and AppArmor policies for containers forbid writing to /sys/fs/bpf.
      - label=disable
      - apparmor=unconfined

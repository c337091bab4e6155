/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The maps that describe the configuration and the host. The Engine thread in user space writes them, unless a map's
 * comment says otherwise. See maps.h for the conventions.
 */
#ifndef WEIR_ABI_CONFIG_MAPS_H
#define WEIR_ABI_CONFIG_MAPS_H

#include "abi/flow_maps.h"

/* Listeners for single ports. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_LISTENERS);
	__type(key, struct service_key);
	__type(value, struct service);
} services SEC(".maps");

/* Listeners for ranges of ports. */
struct {
	__uint(type, BPF_MAP_TYPE_LPM_TRIE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_LISTENERS);
	__type(key, struct range_key);
	__type(value, struct service);
} ranges SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_LPM_TRIE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_SOURCE_ROUTES);
	__type(key, struct route_key);
	__type(value, struct route);
} routes SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_GROUPS);
	__type(key, struct sni_key);
	__type(value, struct route);
} sni_routes SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 2 * WEIR_GROUPS);
	__type(key, __u32);
	__type(value, struct group);
} groups SEC(".maps");

/*
 * The Maglev hash tables. Each slot of a table holds a target index. An element of a BPF array takes at least 8 bytes,
 * so four slots are packed into each element. slot_target() unpacks them.
 *
 * User space writes the tables through mmap. It completes a table before any target group refers to it, so the data
 * path never sees a half-written table.
 */
#define SLOTS_IN_WORD 4
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, WEIR_SLOTS / SLOTS_IN_WORD);
	__type(key, __u32);
	__type(value, __u64);
} slots SEC(".maps");

/*
 * A list of the distinct targets in each Maglev table, see select/members.h. The list is written together with the
 * table.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, WEIR_SLOTS / 16 / SLOTS_IN_WORD);
	__type(key, __u32);
	__type(value, __u64);
} members SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, __u32);
	__type(value, struct target);
} targets SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, struct target_key);
	__type(value, __u32);
} target_indices SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, PORT_WORDS);
	__type(key, __u32);
	__type(value, __u64);
} ports SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, __u32);
	__type(value, struct link);
} links SEC(".maps");

/*
 * The interfaces on which Weir no longer accepts new connections. The BPF programs stay attached to these interfaces to
 * serve existing connections.
 */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct retiring_link);
	__type(value, __u32);
} retiring_links SEC(".maps");

/* The :allow and :deny prefixes of all proxies. While a list is being replaced, both versions are stored. */
struct {
	__uint(type, BPF_MAP_TYPE_LPM_TRIE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 1048576);
	__type(key, struct access_key);
	__type(value, __u32);
} access_lists SEC(".maps");

/* The options of each proxy, by proxy ID. A proxy that uses only the defaults has no element. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_GROUPS / 2);
	__type(key, __u32);
	__type(value, struct proxy_options);
} proxy_options SEC(".maps");

/* The MAC addresses of this host. Most of them are also cached in the array settings.local_macs. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, __u64);
	__type(value, __u32);
} local_macs SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct own_address);
	__type(value, __u32);
} own_addresses SEC(".maps");

/*
 * The next three maps belong to the firewall in output/guard.h, which keeps clients from reaching targets
 * directly.
 *
 * - target_hosts: the IP addresses of the targets.
 * - client_links: the client-facing interfaces.
 * - invitations: temporary rules that admit replies to a target's own requests. The data path writes them.
 */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, struct own_address);
	__type(value, __u32);
} target_hosts SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 4096);
	__type(key, __u32);
	__type(value, __u32);
} client_links SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 16384);
	__type(key, struct flow_key);
	__type(value, __u32);
} invitations SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct settings);
} settings SEC(".maps");

/*
 * The settings as a global variable, which is faster to read than a map. The loader backs this variable with the map
 * "settings", in place of the usual .bss map.
 *
 * Do not add other global variables: this one fills the whole map.
 */
struct settings settings_value;

/*
 * Prevents a packet from being load-balanced twice.
 *
 * With direct server return, several hosts can each be both load balancer and backend. This map lists the MACs of the
 * other backends. A packet from one of these MACs is already balanced, so it stays on this host. See endpoint.h.
 */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, struct server_mac);
	__type(value, __u32);
} server_macs SEC(".maps");

#endif
